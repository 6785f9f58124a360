import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;

/** A command for contrail dev. It answers in files, whose encoding does not depend on a code page. */
public class Probe {
    public static void main(String[] args) throws Exception {
        switch (args[0]) {
            case "arguments" -> {
                Files.write(Path.of("arguments"), List.of(args).subList(1, args.length));
                System.exit(7);
            }
            case "leave" -> startChild();
            case "stay" -> {
                Runtime.getRuntime().addShutdownHook(new Thread(Probe::shutDownSlowly));
                startChild();
                Files.createFile(Path.of("ready"));
                Thread.sleep(Long.MAX_VALUE);
            }
            case "child" -> {
                sun.misc.Signal.handle(new sun.misc.Signal("INT"), signal -> {});
                Files.createFile(Path.of("child"));
                Thread.sleep(Long.MAX_VALUE);
            }
            default -> throw new IllegalArgumentException(args[0]);
        }
    }

    /** Starts a process that ignores Ctrl-C and never ends. */
    static void startChild() throws Exception {
        new ProcessBuilder(System.getProperty("java.home") + "\\bin\\java.exe", "-cp", ".", "Probe", "child").start();
        while (!Files.exists(Path.of("child"))) {
            Thread.sleep(10);
        }
    }

    static void shutDownSlowly() {
        try {
            Thread.sleep(500);
            Files.createFile(Path.of("clean"));
        } catch (Exception e) {
            throw new IllegalStateException(e);
        }
    }
}
