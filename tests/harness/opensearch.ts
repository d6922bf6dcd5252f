/** A real OpenSearch node on loopback, from conda-forge. `compat:setup` installs it. */
import { cpSync, existsSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { available, cache, folder, has, temporary } from "./place.ts";
import { freePorts } from "./ports.ts";
import { run } from "./process.ts";
import { type ServerProcess, serverProcess } from "./server-process.ts";

export const OPENSEARCH_PREFIX = join(cache, "opensearch");
/** OpenSearch does not run as root. */
const NOBODY = 65534;
const isRoot = process.getuid?.() === 0;

export function hasOpenSearch(): boolean {
  const isInstalled = existsSync(join(OPENSEARCH_PREFIX, "bin/opensearch"));
  return has("micromamba") ? available("OpenSearch", isInstalled) : isInstalled;
}

export interface OpenSearch extends ServerProcess {
  readonly url: string;
  request<Body = unknown>(method: string, path: string, body?: object): Promise<Body>;
  /** The first 10,000 of an index or a data stream, by id. */
  documents(index: string): Promise<Record<string, unknown>>;
  dispose(): Promise<void>;
}

export async function startOpenSearch(): Promise<OpenSearch> {
  const { path, remove } = temporary("opensearch", isRoot ? "/tmp" : undefined);
  const [port, transportPort] = await freePorts(2);
  const url = `http://127.0.0.1:${port}`;
  // A home of its own, which it may write to, with only the modules that it needs.
  const parts = ["agent", "bin", "config", "lib", "modules/transport-netty4"];
  for (const part of parts)
    cpSync(join(OPENSEARCH_PREFIX, "libexec/opensearch", part), join(path, part), {
      recursive: true,
      dereference: true,
    });
  for (const name of ["plugins", "logs", "tmp"]) folder(path, name);
  const settings = {
    "discovery.type": "single-node",
    "network.host": "127.0.0.1",
    "http.port": port,
    "transport.port": transportPort,
    "http.max_content_length": "2mb",
    "cluster.routing.allocation.disk.threshold_enabled": false,
  };
  writeFileSync(
    join(path, "config/opensearch.yml"),
    Object.entries(settings)
      .map(([name, value]) => `${name}: ${value}\n`)
      .join(""),
  );
  if (isRoot) await run(["chown", "-R", `${NOBODY}:${NOBODY}`, path]);
  const asUser = isRoot ? ["setpriv", `--reuid=${NOBODY}`, `--regid=${NOBODY}`, "--clear-groups"] : [];
  const server = serverProcess(
    [...asUser, join(path, "bin/opensearch")],
    path,
    async () => (await fetch(`${url}/_cluster/health?wait_for_status=yellow`)).ok,
    {
      OPENSEARCH_JAVA_HOME: join(OPENSEARCH_PREFIX, "lib/jvm"),
      OPENSEARCH_TMPDIR: join(path, "tmp"),
      OPENSEARCH_JAVA_OPTS: "-Xms512m -Xmx512m -XX:TieredStopAtLevel=1",
    },
  );
  const dispose = (): Promise<void> => server.end("SIGKILL").then(remove);
  await server.start().catch(async (error) => {
    await dispose();
    throw error;
  });
  const request = async <Body>(method: string, resource: string, body?: object): Promise<Body> => {
    const headers = { "content-type": "application/json" };
    return (await fetch(url + resource, { method, headers, body: JSON.stringify(body) ?? null })).json() as Body;
  };
  return {
    ...server,
    url,
    request,
    dispose,
    async documents(index) {
      type Found = { hits?: { hits: { _id: string; _source: unknown }[] } };
      await request("POST", `/${index}/_refresh`);
      const { hits } = await request<Found>("GET", `/${index}/_search?size=10000`);
      return Object.fromEntries((hits?.hits ?? []).map(({ _id, _source }) => [_id, _source]));
    },
  };
}
