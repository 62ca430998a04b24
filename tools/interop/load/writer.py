"""Writes records with librdkafka until its input ends: writer.py bootstrap topic pause_ms.

Prints the latency of each in milliseconds, or "failed REASON". The variable LIBRDKAFKA may hold settings as JSON.
"""

import json
import os
import select
import sys
import time

from confluent_kafka import Producer

bootstrap, topic, pause_ms = sys.argv[1:]
producer = Producer({"bootstrap.servers": bootstrap, **json.loads(os.environ.get("LIBRDKAFKA", "{}"))})


def delivered(error, message):
    print(f"failed {error}" if error else message.latency() * 1000, flush=True)


while not select.select([sys.stdin], [], [], int(pause_ms) / 1000)[0]:
    producer.produce(topic, b"x" * 100, key=str(time.time()), on_delivery=delivered)
    producer.poll(0)
producer.flush()
