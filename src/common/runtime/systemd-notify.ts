/** systemd's readiness protocol: one datagram to a Unix socket, which neither Bun nor node:dgram can send. */
import { dlopen, ptr } from "bun:ffi";

const AF_UNIX = 1;
const SOCK_DGRAM = 2;

/** `socket` is $NOTIFY_SOCKET. A leading "@" means an abstract address. */
export function notifySystemd(socket: string, message: string): void {
  const { symbols } = dlopen("libc.so.6", {
    socket: { args: ["i32", "i32", "i32"], returns: "i32" },
    sendto: { args: ["i32", "ptr", "u64", "i32", "ptr", "u32"], returns: "i64" },
    close: { args: ["i32"], returns: "i32" },
  });
  const address = Buffer.concat([Buffer.from(Uint16Array.of(AF_UNIX).buffer), Buffer.from(socket.replace(/^@/, "\0"))]);
  const bytes = Buffer.from(message);
  const descriptor = symbols.socket(AF_UNIX, SOCK_DGRAM, 0);
  const sent = symbols.sendto(descriptor, ptr(bytes), bytes.length, 0, ptr(address), address.length);
  symbols.close(descriptor);
  if (sent < 0) throw new Error(`Cannot send to ${socket}`);
}
