"""A writer in the stories of test/python/stories.test.ts. It reads one step from each line, and prints its result."""

import json
import sys

import kvorum


def rename(old):
    return {"stock": old.pop("count"), **old}


class Writer:
    def __init__(self, kv):
        self.kv = kv
        self.base = None
        self.seen = {}

    def open(self, bucket, model):
        self.documents = self.kv.documents(bucket, **model)
        self.documents.get("none")

    def read(self, key):
        self.base = found = self.documents.get(key)
        if found is None:
            return None
        conflicts = [[each.path, {one.writer: one.value for one in each.candidates}] for each in found.conflicts]
        return {"value": dict(found.value), "conflicts": conflicts}

    def save(self, key, value):
        self.documents.put(key, value, base=self.base)

    def update(self, key, field, by):
        self.documents.update(key, lambda old: {**old, field: old.get(field, 0) + by})

    def increment(self, key, field, by):
        self.documents.patch(key, increment={f"/{field}": by})

    def decide(self, key, path, value):
        self.documents.decide(key, {path: value})

    def delete(self, key):
        self.documents.delete(key)

    def watch(self):
        self.events = self.documents.watch()
        next(self.events)

    def follow(self, key, value):
        while (key, value) not in self.seen.items():
            event = next(self.events)
            if event.type == "reset":
                # On a slow machine, a fault can leave a key without a majority for a moment.
                self.seen = dict.fromkeys(self.seen) | {each.key: each.value for each in self.documents.entries()}
                continue
            assert event.type == "change", event
            self.seen[event.key] = event.value
        return self.seen

    def transfer(self, bucket, amount):
        accounts = self.kv.consistent_bucket(bucket)

        def move(tx):
            a, b = (found.value if (found := tx.get(accounts, key)) else 0 for key in "ab")
            tx.put(accounts, "a", a - amount)
            tx.put(accounts, "b", b + amount)
            return [a - amount, b + amount]

        return self.kv.transaction(move, timeout=float(timeout))

    def load(self, numbers):
        self.documents.put_many((f"k{n}", {"n": n}) for n in numbers)

    def page(self, limit, cursor):
        found = list(self.documents.find("byN", limit=limit, cursor=cursor))
        return [[each.key for each in found], found[-1].cursor]

    def migrate(self):
        # Only this story pays for the import.
        from pydantic import create_model

        model = create_model("Product", stock=(int, ...), credits=(int, 100))
        self.documents = self.kv.documents(self.documents.name, model=model, migrate=rename)


url, name, timeout = sys.argv[1:]
with kvorum.connect([url], name=name, timeout=float(timeout)) as client:
    writer = Writer(client)
    for line in sys.stdin:
        step, *arguments = json.loads(line)
        print(json.dumps(getattr(writer, step)(*arguments)), flush=True)
