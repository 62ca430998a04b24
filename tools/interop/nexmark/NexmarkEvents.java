import java.io.BufferedOutputStream;
import java.io.PrintStream;
import org.apache.beam.sdk.nexmark.NexmarkConfiguration;
import org.apache.beam.sdk.nexmark.model.Event;
import org.apache.beam.sdk.nexmark.sources.generator.Generator;
import org.apache.beam.sdk.nexmark.sources.generator.GeneratorConfig;

/**
 * Prints the events of Apache Beam's Nexmark generator, each as its kind and its JSON.
 * Arguments: the first timestamp, the number of events, events per second, and the kinds to print.
 */
public class NexmarkEvents {
  public static void main(String[] args) {
    NexmarkConfiguration settings = NexmarkConfiguration.DEFAULT.copy();
    settings.numEventGenerators = 1;
    settings.firstEventRate = settings.nextEventRate = Integer.parseInt(args[2]);
    settings.outOfOrderGroupSize = 100;
    Generator events = new Generator(new GeneratorConfig(settings, Long.parseLong(args[0]), 0, Long.parseLong(args[1]), 0));
    try (PrintStream out = new PrintStream(new BufferedOutputStream(System.out))) {
      while (events.hasNext()) {
        Event event = events.nextEvent().event;
        String kind = event.bid != null ? "bid" : event.newAuction != null ? "auction" : "person";
        if (args[3].contains(kind)) out.println(kind + " " + event);
      }
    }
  }
}
