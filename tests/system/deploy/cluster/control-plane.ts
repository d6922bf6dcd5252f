/** etcd, and Kubernetes' API server, scheduler and controllers, in the sandbox. The nodes exist only as objects. */
import { generateKeyPairSync, randomUUID } from "node:crypto";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { program } from "../../../harness/deploy-programs.ts";
import { folder } from "../../../harness/place.ts";
import { type Finished, run } from "../../../harness/process.ts";
import { until } from "../../../harness/wait.ts";
import type { Resource } from "../pod-env.ts";
import { HUB_ADDRESS, type Sandbox } from "./sandbox.ts";

const NODES = 6;
const controllers = [
  ...["statefulset", "job", "disruption", "garbagecollector", "serviceaccount", "root-ca-cert-publisher"],
  ...["persistentvolume-binder", "pvc-protection", "deployment", "replicaset"],
];

export class ControlPlane {
  private readonly sandbox: Sandbox;
  private readonly file: (name: string) => string;

  constructor(sandbox: Sandbox) {
    this.sandbox = sandbox;
    this.file = (name) => join(folder(sandbox.place.path, "control"), name);
  }

  async start(): Promise<void> {
    const { file, sandbox } = this;
    const spawn = (name: string, ...args: string[]) => sandbox.spawn(sandbox.inHub([program(name), ...args]), name);
    const token = randomUUID();
    const { privateKey } = generateKeyPairSync("rsa", { modulusLength: 2048 });
    writeFileSync(file("accounts.key"), privateKey.export({ type: "pkcs1", format: "pem" }));
    writeFileSync(file("tokens"), `${token},admin,admin,system:masters\n`);
    const cluster = { server: `https://${HUB_ADDRESS}:6443`, "certificate-authority": file("apiserver.crt") };
    const config = {
      clusters: [{ name: "test", cluster }],
      users: [{ name: "admin", user: { token } }],
      contexts: [{ name: "test", context: { cluster: "test", user: "admin" } }],
      "current-context": "test",
    };
    writeFileSync(file("config"), JSON.stringify(config), { mode: 0o600 });
    spawn("etcd", `--data-dir=${file("etcd")}`);
    spawn(
      "kube-apiserver",
      ...["--etcd-servers=http://127.0.0.1:2379", `--advertise-address=${HUB_ADDRESS}`, `--cert-dir=${file("")}`],
      ...[
        `--token-auth-file=${file("tokens")}`,
        "--authorization-mode=RBAC",
        "--service-cluster-ip-range=10.78.0.0/24",
      ],
      ...["key", "signing-key"].map((name) => `--service-account-${name}-file=${file("accounts.key")}`),
      ...[
        "--service-account-issuer=https://kubernetes.default.svc",
        "--disable-admission-plugins=TaintNodesByCondition",
      ],
    );
    await until(async () => (await this.kubectl("get", "--raw=/readyz")).exitCode === 0, 1000);
    const common = [`--kubeconfig=${file("config")}`, "--leader-elect=false", "--secure-port=0"];
    spawn(
      "kube-controller-manager",
      ...common,
      `--controllers=${controllers}`,
      `--root-ca-file=${file("apiserver.crt")}`,
    );
    spawn("kube-scheduler", ...common);
    spawn(
      "kubectl",
      `--kubeconfig=${file("config")}`,
      `--cache-dir=${file("cache")}`,
      "proxy",
      `--unix-socket=${file("socket")}`,
    );
    // The socket's file exists from bind(), before the proxy listens.
    await until(async () => (await this.request("GET", "/version").catch(() => null)) !== null);
    for (let index = 0; index < NODES; index++) {
      const labels = { "kubernetes.io/hostname": `node-${index}`, "topology.kubernetes.io/zone": `zone-${index % 3}` };
      const capacity = { cpu: "8", memory: "32Gi", pods: "110" };
      const status = { capacity, allocatable: capacity };
      await this.request("POST", "/api/v1/nodes", { metadata: { name: `node-${index}`, labels }, status });
    }
  }

  /** Its pods must meet the strictest Pod Security Standard. */
  async addNamespace(name: string): Promise<void> {
    const labels = { "pod-security.kubernetes.io/enforce": "restricted" };
    await this.request("POST", "/api/v1/namespaces", { metadata: { name, labels } });
  }

  /** Null for 404. */
  async request(method: string, path: string, body?: object): Promise<Resource> {
    const headers = { "content-type": method === "PATCH" ? "application/merge-patch+json" : "application/json" };
    const options = { method, headers, body: body && JSON.stringify(body), unix: this.file("socket") };
    const response = await fetch(`http://localhost${path}`, options);
    const result = await response.json();
    if (response.status === 404) return null;
    if (!response.ok) throw new Error(`${method} ${path}: ${result.message}`);
    return result;
  }

  kubectl(...args: string[]): Promise<Finished> {
    return this.client("kubectl", args);
  }

  helm(...args: string[]): Promise<Finished> {
    return this.client("helm", args);
  }

  private client(name: string, args: readonly string[]): Promise<Finished> {
    const env = { KUBECONFIG: this.file("config"), HOME: this.file("") };
    return run(this.sandbox.inHub([program(name), ...args]), { env, timeoutMs: 330_000 });
  }
}
