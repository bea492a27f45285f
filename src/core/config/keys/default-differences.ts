/** Defaults in which Ottla differs from Kafka 4.4, each with its reason. Topic and group keys inherit those of their broker keys. */
export const DEFAULT_DIFFERENCES: Readonly<
  Record<string, { readonly value: string | null; readonly reason: string }>
> = {
  "log.flush.interval.messages": {
    value: "1",
    reason: "acknowledged records must survive a power loss.",
  },
  "min.insync.replicas": {
    value: "2",
    reason: "with 1, an acknowledged record may exist on only one machine.",
  },
  "default.replication.factor": {
    value: "3",
    reason:
      "topics should survive the loss of a machine. It is capped at the number of registered brokers.",
  },
  "offsets.retention.minutes": {
    value: "525600",
    reason: "a group that is stopped for weeks must neither skip nor repeat records.",
  },
  "auto.create.topics.enable": {
    value: "false",
    reason: "a misspelt name must not create a topic.",
  },
  "replica.lag.time.max.ms": {
    value: "10000",
    reason:
      "acks=all waits for every ISR member, so a hung follower blocks producers for this long.",
  },
  "transaction.state.log.segment.bytes": {
    value: "4194304",
    reason:
      "a new coordinator reads the whole active segment, so small segments keep a failover short.",
  },
  "group.consumer.min.heartbeat.interval.ms": {
    value: "500",
    reason: "a short interval makes a group's rebalances faster.",
  },
  "group.share.min.heartbeat.interval.ms": {
    value: "500",
    reason: "a short interval gives members new partitions sooner.",
  },
  "group.share.delivery.count.limit": {
    value: "20",
    reason: "with the default backoff, a job's retries then outlast an outage of about an hour.",
  },
  "share.auto.offset.reset": {
    value: "earliest",
    reason: "a new queue must run the jobs that were added before its first worker started.",
  },
  "share.isolation.level": {
    value: "read_committed",
    reason: "a job of an aborted transaction must not run.",
  },
  "socket.listen.backlog.size": {
    value: "1024",
    reason: "a large backlog absorbs connection storms at almost no cost.",
  },
  "socket.send.buffer.bytes": {
    value: "-1",
    reason: "the operating system tunes the buffer; Node cannot set its size.",
  },
  "socket.receive.buffer.bytes": {
    value: "-1",
    reason: "the operating system tunes the buffer; Node cannot set its size.",
  },
  "broker.heartbeat.interval.ms": {
    value: "250",
    reason: "heartbeats are one small message on an open stream.",
  },
  "broker.session.timeout.ms": {
    value: "2000",
    reason: "a frozen broker's partitions should have a new leader within 3 s.",
  },
  "log.dir": {
    value: null,
    reason: "the system may clear the temporary directory at reboot.",
  },
  listeners: {
    value: "PLAINTEXT://:9092,GRPC://:9192,INTERNAL://:9392,HTTP://:9292",
    reason: "clients can also use gRPC, and inter-broker traffic has its own listener.",
  },
  "listener.security.protocol.map": {
    value: "PLAINTEXT:PLAINTEXT,GRPC:GRPC,INTERNAL:INTERNAL,HTTP:HTTP",
    reason: "these are the protocols that Ottla supports.",
  },
  "inter.broker.listener.name": {
    value: "INTERNAL",
    reason: "inter-broker requests are never served on a client listener.",
  },
};
