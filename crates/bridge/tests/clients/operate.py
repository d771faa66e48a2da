"""Operates a bridge with the client that openapi-python-client has generated."""

import csv
import os
import time

from mqtt_bridge_client import AuthenticatedClient
from mqtt_bridge_client.api.dead_letters import list_, redrive
from mqtt_bridge_client.api.jobs import delete_messages, job, resend
from mqtt_bridge_client.api.messages import export_messages
from mqtt_bridge_client.models import DeleteMessagesRequest, MessageQuery, RedriveRequest, ResendRequest

client = AuthenticatedClient(base_url=os.environ["API"].removesuffix("/api/v1"), token=os.environ["TOKEN"])


def finished(view):
    while view.state == "running":
        time.sleep(0.05)
        view = job.sync(view.id, client=client)
    assert view.state == "done", view
    return view


def export():
    text = export_messages.sync(client=client, topic="sensors/#", format_="csv", columns="{customer}")
    print("exported", *(row["customer"] for row in csv.DictReader(text.splitlines())))


letters = list_.sync(client=client, reason="not_authorized").items
print("listed", len(letters))
route, binding = letters[0].route, letters[0].binding

selection = RedriveRequest(filter_=MessageQuery(binding=f"{route}/{binding}"))
results = redrive.sync(client=client, body=selection, wait="10s").results
print("redriven", sum(result.verdict == "delivered" for result in results))

export()

selection = ResendRequest(filter_=MessageQuery(where=".customer == 2"))
print("resent", finished(resend.sync(route, binding, client=client, body=selection)).outcomes.delivered)

selection = DeleteMessagesRequest(filter_=MessageQuery(where=".customer == 1"))
print("erased", finished(delete_messages.sync(client=client, body=selection)).deleted.archived)

export()
