/** Shows a database client each point at which a killed server can end its connection. */
import { once } from "node:events";
import { type AddressInfo, connect, createServer } from "node:net";

/**
 * Calls `use` with the port of a proxy that closes the connection in place of the server's first response. Then it
 * does so at the second response, and so on until `use` succeeds. It does all this with a FIN and with an RST, and
 * returns what `use` threw.
 */
export async function errorsOfCutConnections(
  serverPort: number,
  use: (port: number) => Promise<unknown>,
): Promise<Error[]> {
  const errors: Error[] = [];
  for (const close of ["end", "resetAndDestroy"] as const) {
    for (let allowed = 0; ; allowed++) {
      let responses = 0;
      const proxy = createServer((client) => {
        const server = connect(serverPort, "127.0.0.1");
        client.on("error", () => {}).on("close", () => server.destroy());
        client.on("data", (bytes) => server.write(bytes));
        server.on("error", () => {});
        server.on("data", (bytes) => {
          if (responses++ < allowed) return void client.write(bytes);
          server.destroy();
          client[close]();
        });
      });
      await once(proxy.listen(0, "127.0.0.1"), "listening");
      try {
        await use((proxy.address() as AddressInfo).port);
        break;
      } catch (error) {
        if (responses <= allowed) throw error;
        errors.push(error as Error);
      } finally {
        proxy.close();
      }
    }
  }
  return errors;
}
