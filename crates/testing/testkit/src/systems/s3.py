"""PORT (create | deny PREFIX | count PREFIX | show PREFIX | read FOLDER): DuckDB reads the objects of the bucket `test`, or the files of a folder."""

import glob
import json
import sys
import tempfile

port, action, *place = sys.argv[1:]


def read(pattern):
    import duckdb

    if not glob.glob(pattern, recursive=True):
        return
    # No columns are declared, as in a first query of a user.
    # After two seconds, DuckDB would print a progress bar among the rows.
    duckdb.execute("SET enable_progress_bar = false")
    rows = duckdb.execute("SELECT * FROM read_json(?, filename = true)", [sorted(glob.glob(pattern, recursive=True))])
    names = [column[0] for column in rows.description]
    for row in (dict(zip(names, values)) for values in rows.fetchall()):
        headers = {header["name"]: header["value"] for header in row["headers"]}
        print(json.dumps({**row, "headers": {**headers, "bridge-message-id": str(row["id"])}}, default=str))


if action == "read":
    read(f"{place[0]}/**/*.jsonl.gz")
    sys.exit()

import boto3

s3 = boto3.resource("s3", endpoint_url=f"http://127.0.0.1:{port}", aws_access_key_id="admin", aws_secret_access_key="admin-secret", region_name="us-east-1")
bucket = s3.Bucket("test")
if action == "create":
    bucket.create()
    # One of the first objects waits until the server has its volumes.
    for key in "ab":
        bucket.put_object(Key=key, Body=b"1")
elif action == "deny":
    statement = {"Effect": "Deny", "Principal": "*", "Action": "s3:PutObject", "Resource": f"arn:aws:s3:::test/{place[0]}/*"}
    bucket.Policy().put(Policy=json.dumps({"Version": "2012-10-17", "Statement": [statement]}))
elif action == "count":
    print(sum(1 for _ in bucket.objects.filter(Prefix=f"{place[0]}/")))
elif action == "show":
    with tempfile.TemporaryDirectory() as folder:
        for found in bucket.objects.filter(Prefix=f"{place[0]}/"):
            with open(f"{folder}/{found.key.replace('/', '_')}", "wb") as file:
                file.write(found.get()["Body"].read())
        read(f"{folder}/*")
