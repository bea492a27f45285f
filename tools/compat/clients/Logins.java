import java.io.FileReader;
import java.util.Properties;
import java.util.concurrent.ExecutionException;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.StringSerializer;

/** Kafka's Java client with each login: `Logins TOPIC,TOPIC FILE...`. Its client.id is the value. See logins.ts. */
public class Logins {
  public static void main(String[] args) throws Exception {
    for (int index = 1; index < args.length; index++) {
      var properties = new Properties();
      properties.load(new FileReader(args[index]));
      try (var producer = new KafkaProducer<>(properties, new StringSerializer(), new StringSerializer())) {
        for (String topic : args[0].split(",")) {
          try {
            producer.send(new ProducerRecord<>(topic, properties.getProperty("client.id"))).get();
            System.out.println("ok");
          } catch (ExecutionException failure) {
            System.out.println(failure.getCause());
          }
        }
      }
    }
  }
}
