/*
 * Forwards IP packets between network namespaces, and does to them what real links do: delay, loss,
 * a bandwidth limit with a queue, and a stateful firewall. Many kernels lack netem, so this needs
 * only TUN devices. Each host has one, named `wire`.
 *
 * It reads one command per line from standard input, answers each with one number, and exits when
 * the input ends. `obey` lists the commands, and router.ts sends them.
 *
 * The kernel hands over up to 64 KiB of TCP at once (segmentation offload). Such a packet stays whole
 * unless its link is lossy or slow, so fast links cost little CPU.
 */
#define _GNU_SOURCE
#include <arpa/inet.h>
#include <fcntl.h>
#include <linux/if_tun.h>
#include <linux/virtio_net.h>
#include <malloc.h>
#include <net/if.h>
#include <netinet/ip.h>
#include <netinet/ip6.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <sched.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/resource.h>
#include <time.h>
#include <unistd.h>

enum { HOSTS = 16, PIPES = 1024, FLOW_BUCKETS = 4096, READS_PER_TURN = 32, IP_BYTES_MAX = 65600 };
/* A packet that would occupy its link for longer is split into segments. */
static const double BURST_MS = 1;

struct packet {
  struct packet *next;
  double due_ms;
  int ip_bytes;
  /* The device reads and writes these two as one buffer. The padding aligns `ip`. */
  short padding;
  struct virtio_net_hdr offload;
  unsigned char ip[];
};

/* `offload` and `ip` as one buffer. A pointer to `offload` may not reach beyond that member. */
static void *frame_of(struct packet *packet) {
  return (char *)packet + offsetof(struct packet, offload);
}

/* One direction between two hosts. */
struct link {
  double delay_ms, loss, bytes_per_ms, queue_ms, idle_ms;
  int pipe, drops_syn;
  long long delivered_bytes;
  struct packet *first, *last;
};

/* A TCP connection that the firewall knows. Each end is a host and a port. */
struct flow {
  struct flow *next;
  int low_end, high_end;
  double seen_ms;
};

/* The hosts' devices, then standard input. */
static struct pollfd inputs[HOSTS + 1];
static int namespaces[HOSTS];
static int hosts_count;
/* By the last byte of an address; -1 if no host has it. */
static int owners[256];
static struct link links[HOSTS][HOSTS];
/* When each bottleneck will have sent its queue. */
static double pipe_free_ms[PIPES];
static struct flow *flows[FLOW_BUCKETS];

static void die(const char *what) {
  perror(what);
  exit(1);
}

static double now_ms(void) {
  struct timespec time;
  clock_gettime(CLOCK_MONOTONIC, &time);
  return time.tv_sec * 1e3 + time.tv_nsec / 1e6;
}

static struct packet *new_packet(int ip_bytes) {
  struct packet *packet = malloc(sizeof *packet + ip_bytes);
  if (packet == NULL) die("malloc");
  *packet = (struct packet){.ip_bytes = ip_bytes};
  return packet;
}

static bool is_ipv6(const struct packet *packet) { return packet->ip[0] >> 4 == 6; }

/* The packet's TCP header, or NULL. */
static struct tcphdr *tcp_of(struct packet *packet) {
  if (is_ipv6(packet)) {
    struct ip6_hdr *ip = (void *)packet->ip;
    return ip->ip6_nxt == IPPROTO_TCP ? (void *)(ip + 1) : NULL;
  }
  struct iphdr *ip = (void *)packet->ip;
  return ip->protocol == IPPROTO_TCP ? (void *)(packet->ip + ip->ihl * 4) : NULL;
}

/* The host that has the destination address, or -1. */
static int destination_of(const struct packet *packet) {
  bool is_multicast = is_ipv6(packet) && packet->ip[24] == 0xff;
  return is_multicast ? -1 : owners[packet->ip[is_ipv6(packet) ? 39 : 19]];
}

/* Only a SYN makes a connection known. The packets of an unknown one are dropped without a reset. */
static bool firewall_admits(int from, int to, const struct tcphdr *tcp) {
  const struct link *link = &links[from][to];
  bool opens = tcp->syn && !tcp->ack;
  if (opens && link->drops_syn) return false;
  int source = from << 16 | tcp->source, target = to << 16 | tcp->dest;
  int low = source < target ? source : target, high = source < target ? target : source;
  struct flow **bucket = &flows[(low * 31u + high) % FLOW_BUCKETS], *flow = *bucket;
  while (flow != NULL && (flow->low_end != low || flow->high_end != high)) flow = flow->next;
  double now = now_ms();
  if (!opens && (flow == NULL || (link->idle_ms > 0 && now - flow->seen_ms > link->idle_ms)))
    return false;
  if (flow == NULL) {
    if ((flow = malloc(sizeof *flow)) == NULL) die("malloc");
    *flow = (struct flow){.next = *bucket, .low_end = low, .high_end = high};
    *bucket = flow;
  }
  flow->seen_ms = now;
  return true;
}

static void forget_flows(int one, int other) {
  int low = one < other ? one : other, high = one < other ? other : one;
  for (int bucket = 0; bucket < FLOW_BUCKETS; bucket++) {
    for (struct flow **at = &flows[bucket], *flow; (flow = *at) != NULL;) {
      if (flow->low_end >> 16 == low && flow->high_end >> 16 == high) {
        *at = flow->next;
        free(flow);
      } else {
        at = &flow->next;
      }
    }
  }
}

/* A packet waits for the bottleneck, then travels for the delay. A full queue drops it. */
static void enqueue(struct link *link, struct packet *packet) {
  double sent_ms = now_ms(), *free_ms = &pipe_free_ms[link->pipe];
  bool is_limited = link->bytes_per_ms > 0;
  if (drand48() < link->loss || (is_limited && *free_ms - sent_ms > link->queue_ms)) {
    free(packet);
    return;
  }
  if (is_limited) {
    if (*free_ms > sent_ms) sent_ms = *free_ms;
    *free_ms = sent_ms += packet->ip_bytes / link->bytes_per_ms;
  }
  packet->due_ms = sent_ms + link->delay_ms;
  if (link->first == NULL) link->first = packet;
  else link->last->next = packet;
  link->last = packet;
}

static void write_ip_length(struct packet *packet) {
  if (is_ipv6(packet)) {
    struct ip6_hdr *ip = (void *)packet->ip;
    ip->ip6_plen = htons(packet->ip_bytes - sizeof *ip);
    return;
  }
  struct iphdr *ip = (void *)packet->ip;
  ip->tot_len = htons(packet->ip_bytes);
  ip->check = 0;
  unsigned sum = 0;
  for (int at = 0; at < ip->ihl * 4; at += 2) sum += packet->ip[at] << 8 | packet->ip[at + 1];
  while (sum > 0xffff) sum = (sum & 0xffff) + (sum >> 16);
  ip->check = htons(~sum);
}

/* The segments keep the mark "checksum still to be computed", so the receiver checks none. */
static void enqueue_segments(struct link *link, struct packet *whole) {
  struct tcphdr *whole_tcp = tcp_of(whole);
  int headers = (unsigned char *)whole_tcp - whole->ip + whole_tcp->doff * 4;
  for (int at = headers, bytes; at < whole->ip_bytes; at += bytes) {
    bytes = whole->ip_bytes - at;
    if (bytes > whole->offload.gso_size) bytes = whole->offload.gso_size;
    struct packet *segment = new_packet(headers + bytes);
    segment->offload = whole->offload;
    segment->offload.gso_type = VIRTIO_NET_HDR_GSO_NONE;
    segment->offload.gso_size = segment->offload.hdr_len = 0;
    memcpy(segment->ip, whole->ip, headers);
    memcpy(segment->ip + headers, whole->ip + at, bytes);
    write_ip_length(segment);
    struct tcphdr *tcp = tcp_of(segment);
    tcp->seq = htonl(ntohl(tcp->seq) + at - headers);
    if (at + bytes < whole->ip_bytes) tcp->fin = tcp->psh = 0;
    enqueue(link, segment);
  }
  free(whole);
}

static void route(int from, struct packet *packet) {
  int to = destination_of(packet);
  struct tcphdr *tcp = tcp_of(packet);
  if (to < 0 || links[from][to].loss >= 1 || (tcp != NULL && !firewall_admits(from, to, tcp))) {
    free(packet);
    return;
  }
  struct link *link = &links[from][to];
  bool is_slow = link->bytes_per_ms > 0 && packet->ip_bytes > link->bytes_per_ms * BURST_MS;
  bool has_segments = tcp != NULL && packet->offload.gso_type != VIRTIO_NET_HDR_GSO_NONE;
  if (has_segments && (link->loss > 0 || is_slow)) enqueue_segments(link, packet);
  else enqueue(link, packet);
}

static void receive(int host) {
  for (int turn = 0; turn < READS_PER_TURN; turn++) {
    struct packet *packet = new_packet(IP_BYTES_MAX);
    int bytes = read(inputs[host].fd, frame_of(packet), sizeof packet->offload + IP_BYTES_MAX);
    if (bytes <= 0) {
      free(packet);
      return;
    }
    packet->ip_bytes = bytes - sizeof packet->offload;
    route(host, realloc(packet, sizeof *packet + packet->ip_bytes));
  }
}

/* Delivers the packets that are due, and returns when the next one is. */
static double deliver(void) {
  double now = now_ms(), next_ms = now + 1000;
  for (int from = 0; from < hosts_count; from++) {
    for (int to = 0; to < hosts_count; to++) {
      struct link *link = &links[from][to];
      struct packet *packet;
      while ((packet = link->first) != NULL && packet->due_ms <= now) {
        /* A device that is down refuses the packet, which is then lost. */
        if (write(inputs[to].fd, frame_of(packet), sizeof packet->offload + packet->ip_bytes) > 0)
          link->delivered_bytes += packet->ip_bytes;
        link->first = packet->next;
        free(packet);
      }
      if (packet != NULL && packet->due_ms < next_ms) next_ms = packet->due_ms;
    }
  }
  return next_ms;
}

/* Host 0 is the namespace in which the router starts. Returns a descriptor of the namespace. */
static int create_host(int host) {
  if (host < hosts_count) {
    close(inputs[host].fd);
    close(namespaces[host]);
  } else {
    hosts_count = host + 1;
  }
  if (host > 0 && unshare(CLONE_NEWNET) != 0) die("unshare");
  int device = open("/dev/net/tun", O_RDWR | O_NONBLOCK);
  if (device < 0) die("/dev/net/tun");
  struct ifreq request = {.ifr_name = "wire", .ifr_flags = IFF_TUN | IFF_NO_PI | IFF_VNET_HDR};
  if (ioctl(device, TUNSETIFF, &request) != 0) die("TUNSETIFF");
  if (ioctl(device, TUNSETOFFLOAD, TUN_F_CSUM | TUN_F_TSO4 | TUN_F_TSO6) != 0) die("TUNSETOFFLOAD");
  inputs[host].fd = device;
  if ((namespaces[host] = open("/proc/self/ns/net", O_RDONLY)) < 0) die("/proc/self/ns/net");
  return namespaces[host];
}

static long long obey(const char *line) {
  int one, other, rest;
  if (sscanf(line, "host %d", &one) == 1) return create_host(one);
  if (sscanf(line, "bytes %d %d", &one, &other) == 2) return links[one][other].delivered_bytes;
  if (sscanf(line, "address %d %d", &one, &other) == 2) return owners[one] = other;
  if (sscanf(line, "forget %d %d", &one, &other) == 2) {
    forget_flows(one, other);
    return 0;
  }
  if (sscanf(line, "link %d %d %n", &one, &other, &rest) == 2) {
    struct link *link = &links[one][other];
    if (sscanf(line + rest, "%lf %lf %lf %lf %d %lf %d", &link->delay_ms, &link->loss,
               &link->bytes_per_ms, &link->queue_ms, &link->pipe, &link->idle_ms,
               &link->drops_syn) == 7)
      return 0;
  }
  fprintf(stderr, "router: unknown command: %s", line);
  exit(1);
}

int main(void) {
  /* Otherwise the heap shrinks and grows with every burst, at the cost of page faults. */
  mallopt(M_TRIM_THRESHOLD, 256 << 20);
  /* A router that waits for a core adds delay of its own. This fails without root. */
  setpriority(PRIO_PROCESS, 0, -10);
  /* A buffered line would be hidden from poll. */
  setvbuf(stdin, NULL, _IONBF, 0);
  setvbuf(stdout, NULL, _IOLBF, 0);
  srand48(time(NULL));
  memset(owners, -1, sizeof owners);
  for (int host = 0; host < HOSTS; host++) inputs[host] = (struct pollfd){-1, POLLIN, 0};
  inputs[HOSTS] = (struct pollfd){STDIN_FILENO, POLLIN, 0};
  for (;;) {
    double next_ms = deliver();
    long long wait_ns = (next_ms - now_ms()) * 1e6;
    if (wait_ns < 0) wait_ns = 0;
    struct timespec wait = {wait_ns / 1000000000, wait_ns % 1000000000};
    if (ppoll(inputs, HOSTS + 1, &wait, NULL) < 0) continue;
    for (int host = 0; host < hosts_count; host++)
      if (inputs[host].revents != 0) receive(host);
    if (inputs[HOSTS].revents != 0) {
      char line[256];
      if (fgets(line, sizeof line, stdin) == NULL) return 0;
      printf("%lld\n", obey(line));
    }
  }
}
