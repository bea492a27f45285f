/* A load generator on librdkafka for any broker that speaks the Kafka protocol. Prints one JSON
 * object per run. -X KEY=VALUE sets a client property. -p FIRST -c COUNT selects partitions.
 *
 *   kload -b HOST:PORT throughput -t TOPIC -s BYTES (-n RECORDS | -d SECONDS)
 *   kload -b HOST:PORT consume    -t TOPIC -n RECORDS [-e]
 *   kload -b HOST:PORT latency    -t TOPIC -s BYTES -r RECORDS_PER_SECOND -d SECONDS
 *   kload -b HOST:PORT gap        -t TOPIC -d SECONDS
 *
 * throughput: produces with acks=all as fast as possible. The clock stops at the last ack.
 * consume:    reads every partition from its start, without a group. The clock starts at the
 *             first response. Fails if an offset repeats, or if no record arrives for 60 s. With -e,
 *             every partition must also deliver an equal share of the records.
 * latency:    produces at a steady rate and consumes in the same process. Reports the time from the
 *             produce call to consumption in ms, without the first fifth of the records.
 * gap:        produces 100 bytes to partition 0 every 2 ms, and reports the longest time between
 *             two acks. Kill the leader while it runs.
 */
#define _GNU_SOURCE
#include <getopt.h>
#include <librdkafka/rdkafka.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

static const char *brokers, *topic;
static long records = 0, rate = 5000, seconds = 5, size = 1024, partitions = 0, first = 0;
static char *extra[64];
static int extras, even;
static atomic_long acked, failed, seen;
static double *samples, last_ack, gap, gap_at, started;
static atomic_int ready, stop;

static double now(void) {
  struct timespec t;
  clock_gettime(CLOCK_REALTIME, &t);
  return t.tv_sec + t.tv_nsec / 1e9;
}

static void die(const char *what, const char *why) {
  fprintf(stderr, "kload: %s: %s\n", what, why);
  exit(2);
}

static void set(rd_kafka_conf_t *c, const char *k, const char *v) {
  char err[256];
  if (rd_kafka_conf_set(c, k, v, err, sizeof err) != RD_KAFKA_CONF_OK) die(k, err);
}

static void on_delivery(rd_kafka_t *rk, const rd_kafka_message_t *m, void *opaque) {
  (void)rk; (void)opaque;
  if (m->err) { atomic_fetch_add(&failed, 1); return; }
  atomic_fetch_add(&acked, 1);
  double t = now();
  if (last_ack && t - last_ack > gap) { gap = t - last_ack; gap_at = last_ack; }
  last_ack = t;
}

static rd_kafka_t *client(rd_kafka_type_t type, const char *linger) {
  char err[256];
  rd_kafka_conf_t *c = rd_kafka_conf_new();
  set(c, "bootstrap.servers", brokers);
  set(c, "log_level", "3");
  set(c, "socket.nagle.disable", "true");
  if (type == RD_KAFKA_PRODUCER) {
    set(c, "acks", "all");
    set(c, "linger.ms", linger);
    set(c, "enable.idempotence", "true");
    set(c, "queue.buffering.max.messages", "500000");
    set(c, "queue.buffering.max.kbytes", "32768");
    rd_kafka_conf_set_dr_msg_cb(c, on_delivery);
  } else {
    set(c, "group.id", "kload");
    set(c, "enable.auto.commit", "false");
    set(c, "auto.offset.reset", "earliest");
    set(c, "fetch.wait.max.ms", "100");
    /* A full queue pauses fetching for up to a second, which would measure the client. */
    set(c, "queued.min.messages", "10000000");
    set(c, "queued.max.messages.kbytes", "1048576");
    set(c, "enable.partition.eof", samples ? "true" : "false");
  }
  for (int i = 0; i < extras; i++) {
    char k[128], *v = strchr(extra[i], '=');
    if (!v) die(extra[i], "expected key=value");
    snprintf(k, sizeof k, "%.*s", (int)(v - extra[i]), extra[i]);
    set(c, k, v + 1);
  }
  rd_kafka_t *rk = rd_kafka_new(type, c, err, sizeof err);
  if (!rk) die("client", err);
  return rk;
}

static void count_partitions(rd_kafka_t *rk) {
  const struct rd_kafka_metadata *md;
  rd_kafka_topic_t *t = rd_kafka_topic_new(rk, topic, NULL);
  rd_kafka_resp_err_t e = rd_kafka_metadata(rk, 0, t, &md, 10000);
  if (e || md->topic_cnt != 1 || !md->topics[0].partition_cnt) die(topic, e ? rd_kafka_err2str(e) : "no such topic");
  if (!partitions) partitions = md->topics[0].partition_cnt;
  rd_kafka_metadata_destroy(md);
  rd_kafka_topic_destroy(t);
}

static void send_one(rd_kafka_t *rk, int p, const void *v, size_t n) {
  while (rd_kafka_producev(rk, RD_KAFKA_V_TOPIC(topic), RD_KAFKA_V_PARTITION((int)first + p), RD_KAFKA_V_VALUE((void *)v, n),
                           RD_KAFKA_V_MSGFLAGS(RD_KAFKA_MSG_F_COPY), RD_KAFKA_V_END) == RD_KAFKA_RESP_ERR__QUEUE_FULL)
    rd_kafka_poll(rk, 5);
}

/* Keeps connecting and the request for a producer id out of the measurement. */
static void prime(rd_kafka_t *rk, const void *v, size_t n) {
  for (int p = 0; p < partitions && p < 6; p++) send_one(rk, p, v, n);
  if (rd_kafka_flush(rk, 60000) || failed) die(topic, "the first records were not acknowledged");
  acked = 0;
}

static double assigned;

static void *consume(void *arg) {
  long want = *(long *)arg;
  rd_kafka_t *rk = client(RD_KAFKA_CONSUMER, "0");
  rd_kafka_poll_set_consumer(rk);
  /* The handle keeps the leaders known. Otherwise the lookup of offsets waits 500 ms for its retry. */
  rd_kafka_topic_new(rk, topic, NULL);
  count_partitions(rk);
  assigned = now();
  rd_kafka_topic_partition_list_t *l = rd_kafka_topic_partition_list_new((int)partitions);
  for (long p = first; p < first + partitions; p++)
    rd_kafka_topic_partition_list_add(l, topic, (int)p)->offset = samples ? RD_KAFKA_OFFSET_END : RD_KAFKA_OFFSET_BEGINNING;
  rd_kafka_assign(rk, l);
  rd_kafka_topic_partition_list_destroy(l);
  rd_kafka_queue_t *q = rd_kafka_queue_get_consumer(rk);
  rd_kafka_message_t *batch[1000];
  struct { int64_t next; long count; } *got = calloc(first + partitions, sizeof *got);
  double progress = now();
  const char *last_error = "no error";
  while (!atomic_load(&stop) && atomic_load(&seen) < want) {
    long before = seen, left = want - before;
    ssize_t n = rd_kafka_consume_batch_queue(q, 100, batch, samples ? 1 : left < 1000 ? left : 1000);
    /* Connecting and looking up offsets are not part of a read. */
    if (n > 0 && !samples && !seen) started = now();
    for (ssize_t i = 0; i < n; i++) {
      if (batch[i]->err == RD_KAFKA_RESP_ERR__PARTITION_EOF) atomic_fetch_add(&ready, 1);
      if (batch[i]->err) last_error = rd_kafka_err2str(batch[i]->err);
      else {
        int p = batch[i]->partition;
        if (batch[i]->offset < got[p].next) die(topic, "an offset was repeated or out of order");
        got[p].next = batch[i]->offset + 1;
        got[p].count++;
        long s = atomic_fetch_add(&seen, 1);
        if (samples && batch[i]->len >= 8) {
          double sent;
          memcpy(&sent, batch[i]->payload, 8);
          samples[s] = (now() - sent) * 1e3;
        }
      }
      rd_kafka_message_destroy(batch[i]);
    }
    if (samples) continue;
    if (seen > before) progress = now();
    else if (now() - progress > 60) {
      fprintf(stderr, "kload: read %ld of %ld records\n", before, want);
      die("no record for 60 s", last_error);
    }
  }
  for (long p = first; even && p < first + partitions; p++) {
    if (got[p].count * partitions == want) continue;
    fprintf(stderr, "kload: partition %ld delivered %ld records, expected %ld\n", p, got[p].count, want / partitions);
    die(topic, "wrong count");
  }
  return NULL;
}

static int ascending(const void *a, const void *b) { return (*(double *)a > *(double *)b) - (*(double *)a < *(double *)b); }

static int run(int argc, char **argv) {
  const char *mode = NULL;
  for (int o; (o = getopt(argc, argv, "-b:t:n:s:r:d:p:c:eX:")) != -1;) switch (o) {
    case 1: mode = optarg; break;
    case 'b': brokers = optarg; break;
    case 't': topic = optarg; break;
    case 'n': records = atol(optarg); break;
    case 's': size = atol(optarg); break;
    case 'r': rate = atol(optarg); break;
    case 'd': seconds = atol(optarg); break;
    case 'p': first = atol(optarg); break;
    case 'c': partitions = atol(optarg); break;
    case 'e': even = 1; break;
    case 'X': if (extras < 64) extra[extras++] = optarg; break;
    default: die("usage", "see the comment at the top of kload.c");
  }
  if (!mode || !brokers || !topic || size < 8) die("usage", "see the comment at the top of kload.c");
  char *value = malloc(size);
  srand(7);
  for (long i = 0; i < size; i++) value[i] = 32 + rand() % 95;

  if (!strcmp(mode, "throughput")) {
    rd_kafka_t *rk = client(RD_KAFKA_PRODUCER, "5");
    count_partitions(rk);
    prime(rk, value, size);
    started = now();
    long i = 0;
    while (records ? i < records : (i & 255) || now() - started < seconds) {
      send_one(rk, (int)(i / 64 % partitions), value, size);
      if (!(i++ & 255)) rd_kafka_poll(rk, 0);
    }
    records = i;
    rd_kafka_flush(rk, 120000);
    double t = now() - started;
    printf("{\"mode\":\"throughput\",\"records\":%ld,\"size\":%ld,\"acked\":%ld,\"failed\":%ld,\"seconds\":%.3f,\"recordsPerSecond\":%.0f,\"mbPerSecond\":%.2f}\n",
           records, size, acked, failed, t, acked / t, acked * size / t / 1e6);
    return acked == records ? 0 : 1;
  }
  if (!strcmp(mode, "consume")) {
    consume(&records);
    double t = now() - started;
    printf("{\"mode\":\"consume\",\"records\":%ld,\"seconds\":%.3f,\"recordsPerSecond\":%.0f,\"wholeSeconds\":%.3f}\n", seen, t, seen / t, now() - assigned);
    return 0;
  }
  if (!strcmp(mode, "latency")) {
    rd_kafka_t *rk = client(RD_KAFKA_PRODUCER, "0");
    count_partitions(rk);
    prime(rk, value, size);
    long want = rate * seconds;
    samples = calloc(want + 1000000, sizeof *samples);
    pthread_t c;
    pthread_create(&c, NULL, consume, &want);
    /* The consumer must have reached the end of every partition. */
    while (ready < partitions) usleep(1000);
    started = now();
    for (long i = 0; i < want;) {
      long due = (long)((now() - started) * rate);
      for (; i < due && i < want; i++) {
        double t = now();
        memcpy(value, &t, 8);
        send_one(rk, (int)(i % partitions), value, size);
      }
      rd_kafka_poll(rk, 0);
      usleep(200);
    }
    rd_kafka_flush(rk, 30000);
    for (int i = 0; i < 1000 && seen < want; i++) usleep(10000);
    stop = 1;
    pthread_join(c, NULL);
    long skip = want / 5, n = seen - skip;
    if (n <= 0) die("latency", "nothing consumed");
    double *s = samples + skip;
    qsort(s, n, sizeof *s, ascending);
    printf("{\"mode\":\"latency\",\"rate\":%ld,\"size\":%ld,\"records\":%ld,\"seconds\":%ld,\"missing\":%ld,\"p50\":%.2f,\"p95\":%.2f,\"p99\":%.2f,\"p999\":%.2f,\"max\":%.2f}\n",
           rate, size, want, seconds, want - seen, s[n / 2], s[(long)(n * .95)], s[(long)(n * .99)], s[(long)(n * .999)], s[n - 1]);
    return seen == want ? 0 : 1;
  }
  if (!strcmp(mode, "gap")) {
    rd_kafka_t *rk = client(RD_KAFKA_PRODUCER, "0");
    long sent = 0;
    for (started = now(); now() - started < seconds; sent++) {
      send_one(rk, 0, value, 100 < size ? 100 : size);
      rd_kafka_poll(rk, 2);
    }
    rd_kafka_flush(rk, 30000);
    printf("{\"mode\":\"gap\",\"sent\":%ld,\"acked\":%ld,\"failed\":%ld,\"longestGapSeconds\":%.3f,\"gapStartedAt\":%.3f}\n", sent, acked, failed, gap, gap_at);
    return acked == sent ? 0 : 1;
  }
  die(mode, "expected throughput, consume, latency or gap");
  return 2;
}

/* Exits without closing the clients, which takes librdkafka up to a second. */
int main(int argc, char **argv) {
  int code = run(argc, argv);
  fflush(stdout);
  _exit(code);
}
