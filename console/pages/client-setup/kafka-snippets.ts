/** The sample programs for Kafka's clients. */
import { quote } from "../../lib/command-line.ts";
import { type Client, lines, type Target, text } from "./target.ts";

type Setting = readonly [name: string, value: string];

/** The settings that Java and librdkafka name alike. */
function commonSettings({ caFile, login, servers }: Target): Setting[] {
  const settings: Setting[] = [["bootstrap.servers", servers]];
  const protocol = `${login ? "SASL_" : ""}${caFile ? "SSL" : "PLAINTEXT"}`;
  if (protocol !== "PLAINTEXT") settings.push(["security.protocol", protocol]);
  if (login) settings.push(["sasl.mechanism", login.mechanism]);
  return settings;
}

function librdkafkaSettings(target: Target): Setting[] {
  const settings = commonSettings(target);
  if (target.caFile) settings.push(["ssl.ca.location", target.caFile]);
  if (target.login) settings.push(["sasl.username", target.login.user]);
  return settings;
}

const KCAT: Client = {
  id: "kcat",
  label: "kcat",
  protocol: "kafka",
  about: "Kafka's tools and clients work unchanged.",
  snippet: (target) => {
    const settings = librdkafkaSettings(target)
      .slice(1)
      .map((setting) => quote(setting.join("=")));
    if (target.login) settings.push('sasl.password="$OTTLA_PASSWORD"');
    const kcat = [`kcat -b ${quote(target.servers)}`, ...settings].join(" \\\n  -X ");
    return `echo alice:hello | ${kcat} -P -t ${quote(target.topic)} -K :

${kcat} -C -t ${quote(target.topic)} -o beginning -e`;
  },
};

const PYTHON: Client = {
  id: "python",
  label: "Python",
  protocol: "kafka",
  about: "confluent-kafka, which is built on librdkafka.",
  install: () => [{ about: "Install the client:", code: "pip install confluent-kafka" }],
  file: { name: "hello.py", run: "python hello.py" },
  snippet: (target) => `${lines(
    target.login && "import os",
    "from confluent_kafka import Consumer, Producer",
    "",
    "connection = {",
    ...librdkafkaSettings(target).map(([name, value]) => `    ${text(name)}: ${text(value)},`),
    target.login && '    "sasl.password": os.environ["OTTLA_PASSWORD"],',
    "}",
  )}

producer = Producer(connection)
producer.produce(${text(target.topic)}, key="alice", value="hello")
producer.flush()

consumer = Consumer({**connection, "group.id": "demo-python", "auto.offset.reset": "earliest"})
consumer.subscribe([${text(target.topic)}])
while True:
    message = consumer.poll(1.0)
    if message is not None:
        print(message.error() or message.value())`,
};

const GO: Client = {
  id: "go",
  label: "Go",
  protocol: "kafka",
  about: "franz-go, a client in pure Go.",
  file: { name: "hello.go", run: "go mod init hello && go mod tidy && go run ." },
  snippet: ({ caFile, login, servers, topic }) => {
    const sasl = login?.mechanism === "PLAIN" ? "plain" : "scram";
    const method = sasl === "plain" ? "AsMechanism" : `AsSha${login?.mechanism.slice(-3)}Mechanism`;
    return lines(
      "package main\n\nimport (",
      '    "context"',
      caFile && '    "crypto/tls"\n    "crypto/x509"',
      '    "fmt"',
      (caFile ?? login) && '    "os"',
      '\n    "github.com/twmb/franz-go/pkg/kgo"',
      login && `    "github.com/twmb/franz-go/pkg/sasl/${sasl}"`,
      ")\n\nfunc main() {\n    ctx := context.Background()",
      caFile &&
        `    ca, err := os.ReadFile(${text(caFile)})
    if err != nil {
        panic(err)
    }
    roots := x509.NewCertPool()
    roots.AppendCertsFromPEM(ca)`,
      "    client, err := kgo.NewClient(",
      `        kgo.SeedBrokers(${servers.split(",").map(text).join(", ")}),`,
      caFile && "        kgo.DialTLSConfig(&tls.Config{RootCAs: roots}),",
      login &&
        `        kgo.SASL(${sasl}.Auth{User: ${text(login.user)}, Pass: os.Getenv("OTTLA_PASSWORD")}.${method}()),`,
      `        kgo.ConsumerGroup("demo-go"),
        kgo.ConsumeTopics(${text(topic)}),
    )
    if err != nil {
        panic(err)
    }
    record := &kgo.Record{Topic: ${text(topic)}, Key: []byte("alice"), Value: []byte("hello")}
    if err := client.ProduceSync(ctx, record).FirstErr(); err != nil {
        panic(err)
    }
    for {
        client.PollFetches(ctx).EachRecord(func(r *kgo.Record) { fmt.Println(string(r.Value)) })
    }
}`,
    );
  },
};

const POM = `<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <groupId>example</groupId>
  <artifactId>hello</artifactId>
  <version>1</version>
  <dependencies>
    <dependency>
      <groupId>org.apache.kafka</groupId>
      <artifactId>kafka-clients</artifactId>
      <version>4.4.0</version>
    </dependency>
  </dependencies>
</project>`;

const JAVA: Client = {
  id: "java",
  label: "Java",
  protocol: "kafka",
  about: "Apache Kafka's own client, with Java 25 and Maven.",
  install: () => [{ about: "Save this as pom.xml in a new directory:", code: POM }],
  file: {
    name: "Hello.java",
    run: "mvn -q dependency:copy-dependencies && java -cp 'target/dependency/*' Hello.java",
  },
  snippet: (target) => {
    const { caFile, login, topic } = target;
    const settings = commonSettings(target);
    if (caFile) settings.push(["ssl.truststore.type", "PEM"], ["ssl.truststore.location", caFile]);
    settings.push(["group.id", "demo-java"], ["auto.offset.reset", "earliest"]);
    const module = login?.mechanism === "PLAIN" ? "plain.Plain" : "scram.Scram";
    return `import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

void main() throws Exception {
    var settings = new HashMap<String, Object>();
${lines(
  ...settings.map(([name, value]) => `    settings.put(${text(name)}, ${text(value)});`),
  login &&
    `    settings.put("sasl.jaas.config",
        "org.apache.kafka.common.security.${module}LoginModule required username=\\"%s\\" password=\\"%s\\";"
            .formatted(${text(login.user)}, System.getenv("OTTLA_PASSWORD")));`,
)}

    try (var producer = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer())) {
        producer.send(new ProducerRecord<>(${text(topic)}, "alice", "hello")).get();
    }

    try (var consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer())) {
        consumer.subscribe(List.of(${text(topic)}));
        while (true) {
            consumer.poll(Duration.ofSeconds(1)).forEach(record -> IO.println(record.value()));
        }
    }
}`;
  },
};

export const KAFKA_CLIENTS: readonly Client[] = [KCAT, PYTHON, GO, JAVA];
