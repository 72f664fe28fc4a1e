"""A program for boto3. It gets the endpoint as its argument, and prints what it has found as JSON."""

import json
import sys
from decimal import Decimal

import boto3
from boto3.dynamodb.conditions import Attr, Key
from botocore.config import Config
from botocore.exceptions import ClientError

dynamodb = boto3.resource(
    "dynamodb",
    endpoint_url=sys.argv[1],
    region_name="us-east-1",
    aws_access_key_id="dummy",
    aws_secret_access_key="dummy",
    config=Config(proxies={}),
)


def schema(hash_key, range_key):
    return [{"AttributeName": hash_key, "KeyType": "HASH"}, {"AttributeName": range_key, "KeyType": "RANGE"}]


table = dynamodb.create_table(
    TableName="music",
    KeySchema=schema("artist", "year"),
    AttributeDefinitions=[
        {"AttributeName": name, "AttributeType": kind} for name, kind in [("artist", "S"), ("year", "N"), ("title", "S")]
    ],
    LocalSecondaryIndexes=[
        {"IndexName": "titles", "KeySchema": schema("artist", "title"), "Projection": {"ProjectionType": "KEYS_ONLY"}}
    ],
    ProvisionedThroughput={"ReadCapacityUnits": 1, "WriteCapacityUnits": 1},
)
table.wait_until_exists()
with table.batch_writer() as batch:
    for year in range(1960, 1970):
        batch.put_item({"artist": "Björk", "year": year, "title": f"Album {year}", "price": Decimal("0.1")})

found = {}
first = {"artist": "Björk", "year": 1960}
try:
    table.put_item(Item=first, ConditionExpression=Attr("artist").not_exists())
except ClientError as error:
    found["refusal"] = error.response["Error"]["Code"]

changed = table.update_item(
    Key=first,
    UpdateExpression="SET price = price + :more",
    ExpressionAttributeValues={":more": Decimal("1234567890123456789012345678.21")},
    ReturnValues="UPDATED_NEW",
)
found["price"] = str(changed["Attributes"]["price"])

of_artist = Key("artist").eq("Björk")
newest = table.query(KeyConditionExpression=of_artist, ScanIndexForward=False, Limit=2)
found["newest"] = [int(item["year"]) for item in newest["Items"]]
by_title = table.query(IndexName="titles", KeyConditionExpression=of_artist & Key("title").lt("Album 1962"))
found["by_title"] = [item["title"] for item in by_title["Items"]]
counted = table.scan(Select="COUNT")
found["count"] = counted["Count"]
# boto3 repeats a request whose answer has a wrong checksum.
found["retries"] = counted["ResponseMetadata"]["RetryAttempts"]

table.delete()
table.wait_until_not_exists()
found["tables_named_music"] = sum(each.name == "music" for each in dynamodb.tables.all())
print(json.dumps(found))
