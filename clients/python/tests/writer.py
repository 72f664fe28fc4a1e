"""A writer in the stories of test/python/stories.test.ts. It reads one step from each line, and prints its result."""

import json
import sys

import kvorum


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
        return {"value": found.value, "conflicts": conflicts}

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
            assert event.type == "change", event
            self.seen[event.key] = event.value
        return self.seen


url, name, timeout = sys.argv[1:]
with kvorum.connect([url], name=name, timeout=float(timeout)) as client:
    writer = Writer(client)
    for line in sys.stdin:
        step, *arguments = json.loads(line)
        print(json.dumps(getattr(writer, step)(*arguments)), flush=True)
