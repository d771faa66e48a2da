apiVersion: v2
name: mqtt-bridge
description: A durable MQTT bridge that can answer, for every message, where it is and why
type: application
version: "0.3.0"
appVersion: "0.3.0"
