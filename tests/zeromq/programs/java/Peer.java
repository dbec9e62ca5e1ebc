// A program on JeroMQ: Peer TYPE ADDRESS [PREFIX]. tests/zeromq/README.md describes its lines.

import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.List;
import java.util.Locale;
import org.zeromq.SocketType;
import org.zeromq.ZContext;
import org.zeromq.ZMQ;

public final class Peer {
  private static final int REPLY_TIMEOUT_MS = 5000;
  // JeroMQ 0.6 never begins the handshake on a few of its connections, whoever the peer is. It
  // connects again after this time, which is 30 s by default.
  private static final int HANDSHAKE_TIMEOUT_MS = 2000;
  private static final HexFormat HEX = HexFormat.of();

  private static void report(String event, List<byte[]> frames) {
    String text = String.join(",", frames.stream().map(HEX::formatHex).toList());
    System.out.println(System.currentTimeMillis() + " " + event + " " + text);
  }

  private static void send(ZMQ.Socket socket, List<byte[]> frames) {
    report(">", frames);
    for (int i = 0; i < frames.size(); i++) {
      socket.send(frames.get(i), i + 1 < frames.size() ? ZMQ.SNDMORE : 0);
    }
  }

  /** Returns no frames after a timeout. */
  private static List<byte[]> receive(ZMQ.Socket socket) {
    List<byte[]> frames = new ArrayList<>();
    for (byte[] frame = socket.recv(); frame != null; frame = socket.recv()) {
      frames.add(frame);
      if (!socket.hasReceiveMore()) {
        break;
      }
    }
    report(frames.isEmpty() ? "!" : "<", frames);
    return frames;
  }

  private static ZMQ.Socket open(ZContext context, SocketType type, String address) {
    ZMQ.Socket socket = context.createSocket(type);
    socket.setHandshakeIvl(HANDSHAKE_TIMEOUT_MS);
    if (type == SocketType.REQ) {
      socket.setReceiveTimeOut(REPLY_TIMEOUT_MS);
    }
    socket.connect(address);
    return socket;
  }

  public static void main(String[] arguments) throws IOException {
    SocketType type = SocketType.valueOf(arguments[0].toUpperCase(Locale.ROOT));
    String address = arguments[1];
    try (ZContext context = new ZContext()) {
      ZMQ.Socket socket = open(context, type, address);
      if (type == SocketType.SUB) {
        socket.subscribe(arguments.length > 2 ? arguments[2] : "");
      }

      while (type == SocketType.SUB || type == SocketType.PULL) {
        receive(socket);
      }
      while (type == SocketType.REP) {
        List<byte[]> frames = receive(socket);
        frames.add(0, Long.toString(System.nanoTime()).getBytes(StandardCharsets.US_ASCII));
        send(socket, frames);
      }
      var lines = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.US_ASCII));
      for (String line = lines.readLine(); line != null; line = lines.readLine()) {
        send(socket, Arrays.stream(line.split(",", -1)).map(HEX::parseHex).toList());
        if (type == SocketType.REQ && receive(socket).isEmpty()) {
          socket.close();
          socket = open(context, type, address);
        }
      }
    }
  }
}
