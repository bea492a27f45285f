"""confluent-kafka with each login: see logins.ts."""
import json
import sys
import time

from confluent_kafka import Producer

asked = json.load(sys.stdin)
for login in asked["logins"]:
    config = {"bootstrap.servers": login["servers"], "ssl.ca.location": asked["caFile"]}
    if login["mechanism"] == "SSL":
        config["security.protocol"] = "SSL"
        config["ssl.certificate.location"] = asked["certFile"]
        config["ssl.key.location"] = asked["keyFile"]
    else:
        config["security.protocol"] = "SASL_SSL"
        config["sasl.mechanism"] = login["mechanism"]
        if login["mechanism"] == "OAUTHBEARER":
            config["oauth_cb"] = lambda _: (asked["token"], time.time() + 600)
        else:
            config["sasl.username"] = asked["username"]
            config["sasl.password"] = asked["password"]
    for topic in asked["topics"]:
        producer = Producer({**config, "message.timeout.ms": 20000})
        producer.produce(topic, login["value"], on_delivery=lambda error, _: print(error or "ok"))
        producer.flush()
