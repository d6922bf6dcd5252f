// Stands in for the web shop: each second a new customer orders, and an earlier one pays. It knows nothing of Kafka.
import { randomInt } from "node:crypto";
import { onShutdown, openDatabase } from "./connections.mjs";

const shop = openDatabase("shop");

async function visit() {
  const id = randomInt(2 ** 31);
  const country = ["AT", "CZ", "DE"][randomInt(3)];
  await shop.query("INSERT INTO customers VALUES ($1, $2, $3, now())", [id, `Customer ${id}`, country]);
  await shop.query("UPDATE orders SET status = 'paid' WHERE status = 'open'");
  await shop.query("INSERT INTO orders VALUES ($1, $1, 'open', $2)", [id, randomInt(100, 10_000)]);
  await shop.query("INSERT INTO order_lines VALUES ($1, 1, $2, 12.50)", [id, randomInt(1, 5)]);
}

const timer = setInterval(() => visit().catch((error) => console.warn(error.message)), 1_000);
onShutdown(() => {
  clearInterval(timer);
  return shop.end();
});
