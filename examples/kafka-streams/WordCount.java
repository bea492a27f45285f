// Counts the words of the topic "lines" into the topic "word-counts", exactly once.
// See examples/kafka-streams/README.md. Each argument is a Streams setting, such as num.stream.threads=2.
import java.util.Arrays;
import java.util.Locale;
import java.util.Properties;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.kstream.Consumed;
import org.apache.kafka.streams.kstream.Grouped;
import org.apache.kafka.streams.kstream.Materialized;
import org.apache.kafka.streams.kstream.Produced;

public class WordCount {
  public static void main(String[] arguments) {
    System.getProperties().putIfAbsent("org.slf4j.simpleLogger.defaultLogLevel", "warn");

    var settings = new Properties();
    settings.put("application.id", "word-count");
    settings.put("bootstrap.servers", System.getenv().getOrDefault("BOOTSTRAP_SERVERS", "127.0.0.1:9092"));
    settings.put("processing.guarantee", "exactly_once_v2");
    settings.put("state.dir", "target/state");
    // Without a cache, every increment is written to the output.
    settings.put("statestore.cache.max.bytes", "0");
    // A restarted instance waits this long for the group to drop its predecessor. The default is 45 s.
    settings.put("session.timeout.ms", "10000");
    for (var argument : arguments) {
      var setting = argument.split("=", 2);
      if (setting.length != 2) throw new IllegalArgumentException("expected name=value, got " + argument);
      settings.put(setting[0], setting[1]);
    }

    var text = Serdes.String();
    var builder = new StreamsBuilder();
    builder
        .stream("lines", Consumed.with(text, text))
        .filter((key, line) -> line != null)
        .flatMapValues(line -> Arrays.asList(line.toLowerCase(Locale.ROOT).split("\\W+")))
        .filter((key, word) -> !word.isEmpty())
        // The new key sends the records through the topic word-count-words-repartition.
        .groupBy((key, word) -> word, Grouped.with("words", text, text))
        // The store is backed by the topic word-count-counts-changelog.
        .count(Materialized.as("counts"))
        .toStream()
        .mapValues(count -> count.toString())
        .to("word-counts", Produced.with(text, text));

    var streams = new KafkaStreams(builder.build(), settings);
    streams.setStateListener((state, previous) -> System.out.println(state));
    Runtime.getRuntime().addShutdownHook(new Thread(streams::close));
    streams.start();
  }
}
