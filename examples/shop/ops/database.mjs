// One PostgreSQL server with two databases: "shop", which is captured, and "warehouse", which gets the results.
import { execFileSync } from "node:child_process";
import { chownSync, existsSync, mkdirSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import pg from "pg";
import { data, home, passwordOf, postgres } from "../settings.mjs";
import { render, write } from "./files.mjs";
import { initdb, postgresUser } from "./programs.mjs";
import { up, waitFor } from "./supervisor.mjs";

/** Runs the statements on one connection, and returns the last one's result. */
async function sql(database, user, ...statements) {
  const client = new pg.Client(postgres(database, user));
  await client.connect();
  try {
    let result;
    for (const statement of statements) result = await client.query(statement);
    return result;
  } finally {
    await client.end();
  }
}

export async function startDatabase() {
  const [folder, passwordFile] = [join(data, "postgres"), join(data, "run/password")];
  const isNew = !existsSync(folder);
  if (isNew) {
    mkdirSync(folder);
    write(passwordFile, passwordOf("postgres"));
    if (postgresUser.uid)
      for (const path of [folder, passwordFile]) chownSync(path, postgresUser.uid, postgresUser.gid);
    const flags = [
      "--username=postgres",
      `--pwfile=${passwordFile}`,
      "--auth=scram-sha-256",
      "--no-locale",
      "-E",
      "UTF8",
    ];
    execFileSync(initdb, ["-D", folder, "--no-sync", ...flags], { cwd: data, stdio: "pipe", ...postgresUser });
    rmSync(passwordFile);
  }
  await up("postgres");
  await waitFor("PostgreSQL", () => sql("postgres", "postgres", "SELECT"));
  if (!isNew) return;
  await sql(
    "postgres",
    "postgres",
    ...["shop", "warehouse", "capture"].map((role) => `CREATE ROLE ${role} LOGIN PASSWORD '${passwordOf(role)}'`),
    ...["shop", "warehouse"].map((name) => `CREATE DATABASE ${name} OWNER ${name}`),
    "ALTER ROLE capture REPLICATION",
  );
  await sql("warehouse", "warehouse", render("warehouse.sql"));
  await sql("shop", "shop", "CREATE TABLE migrations (name text PRIMARY KEY)");
  await migrate();
}

/** Applies the next file of migrations/, in one transaction. */
export async function migrate() {
  const applied = (await sql("shop", "shop", "SELECT name FROM migrations")).rows.map(({ name }) => name);
  const files = readdirSync(join(home, "migrations")).sort();
  const next = files.find((name) => !applied.includes(name));
  if (next === undefined) return console.log("All migrations are applied");
  const record = { text: "INSERT INTO migrations VALUES ($1)", values: [next] };
  await sql("shop", "shop", "BEGIN", readFileSync(join(home, "migrations", next), "utf8"), record, "COMMIT");
  console.log(`Applied ${next}`);
}
