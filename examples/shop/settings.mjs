// Where everything is. The shop uses 16 ports on loopback, from SHOP_PORT on, and keeps all its files in data/.
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";

export const home = fileURLToPath(new URL(".", import.meta.url));
export const data = join(home, "data");
export const caFile = join(data, "tls/ca.pem");

const first = Number(process.env.SHOP_PORT ?? 19000);
export const ports = { kafkaPort: first, httpPort: first + 1, connectPort: first + 2, postgresPort: first + 3 };
export const nodeIds = [1, 2, 3];
export const portsOfNode = (id) => ({
  externalPort: first + 4 * id,
  internalPort: first + 4 * id + 1,
  controllerPort: first + 4 * id + 2,
  nodeHttpPort: first + 4 * id + 3,
});

export const bootstrap = `bootstrap.kafka.localhost:${ports.kafkaPort}`;
export const httpUrl = `https://127.0.0.1:${ports.httpPort}`;
export const connectUrl = `http://127.0.0.1:${ports.connectPort}`;

/** The one list of the Kafka programs in app/. Each gets a password under its name, and is started and stopped. */
export function apps() {
  const names = JSON.parse(readFileSync(join(home, "config/apps.json"), "utf8"));
  const missing = names.find((name) => !existsSync(appFile(name)));
  if (missing !== undefined) throw new Error(`config/apps.json lists ${missing}, but there is no app/${missing}.mjs`);
  return names;
}

export const appFile = (name) => join(home, "app", `${name}.mjs`);
export const passwordOf = (user) => readFileSync(join(data, "secrets", user, "password"), "utf8");

/** The options of `pg` for a database and a role. */
export const postgres = (database, user) => ({
  host: "127.0.0.1",
  port: ports.postgresPort,
  database,
  user,
  password: passwordOf(user),
});
