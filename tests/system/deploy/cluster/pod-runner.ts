/**
 * Stands in for the kubelet, the cluster's DNS and a volume provisioner. It runs each scheduled pod's commands, probes
 * and preStop hook in the sandbox, and reports the status. It does not pull images, enforce resources or the liveness
 * probe, or forward a Service's ports, and it updates mounted files only when asked.
 */
import { renameSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { environmentOf, type Resource } from "../pod-env.ts";
import type { ControlPlane } from "./control-plane.ts";
import { type Container, type Host, HUB_ADDRESS, type Sandbox } from "./sandbox.ts";

const POLL_MS = 500;
const RESTART_MS = 2000;

export interface RunningPod {
  pod: Resource;
  host?: Host;
  container?: Container;
  isReady: boolean;
}

export class PodRunner {
  /** By pod name. */
  readonly pods = new Map<string, RunningPod>();
  /** The containers of these pods are not restarted, as on a machine that is down. */
  readonly held = new Set<string>();
  /** The containers of a pod for which this holds exit at once, as if they lacked memory. */
  crashes: (pod: Resource) => boolean = () => false;
  /** Each container that ended, with its exit code. */
  readonly exits: { readonly name: string; readonly code: number; readonly wasDeleted: boolean }[] = [];
  readonly failures: unknown[] = [];
  private readonly sandbox: Sandbox;
  private readonly api: ControlPlane;
  private readonly seen = new Set<string>();
  private services: Resource[] = [];
  private isStopped = false;

  constructor(sandbox: Sandbox, api: ControlPlane) {
    this.sandbox = sandbox;
    this.api = api;
  }

  start(): void {
    this.watch(async () => {
      for (; !this.isStopped; await Bun.sleep(POLL_MS)) await this.poll();
    });
  }

  stop(): void {
    this.isStopped = true;
  }

  /** Writes the ConfigMaps and Secrets of the running pods again, as a kubelet does about once a minute. */
  async updateVolumes(): Promise<void> {
    for (const { pod } of this.pods.values()) {
      for (const volume of pod.spec.volumes) await this.volumePath(pod, volume);
    }
  }

  private watch(work: () => Promise<void>): void {
    work().catch((failure) => this.isStopped || this.failures.push(failure));
  }

  private async poll(): Promise<void> {
    const list = async (kind: string): Promise<Resource[]> => (await this.api.request("GET", `/api/v1/${kind}`)).items;
    const [pods, claims, services] = await Promise.all(["pods", "persistentvolumeclaims", "services"].map(list));
    this.services = services;
    this.publishNames();
    for (const claim of claims) if (this.isNew(claim)) await this.provision(claim);
    for (const pod of pods.filter(({ spec }) => spec.nodeName)) {
      const running = this.pods.get(pod.metadata.name);
      if (running?.pod.metadata.uid === pod.metadata.uid) running.pod = pod;
      else if (this.isNew(pod)) this.watch(() => this.runPod({ pod, isReady: false }));
    }
  }

  private isNew({ metadata: { uid } }: Resource): boolean {
    return !this.seen.has(uid) && Boolean(this.seen.add(uid));
  }

  private async provision({ metadata: { uid, name, namespace }, spec }: Resource): Promise<void> {
    await this.api.request("POST", "/api/v1/persistentvolumes", {
      metadata: { name: uid },
      spec: {
        capacity: spec.resources.requests,
        accessModes: spec.accessModes,
        claimRef: { name, namespace, uid },
        hostPath: { path: this.sandbox.volume(uid) },
      },
    });
  }

  /** A Service's name leads straight to its pods. */
  private publishNames(): void {
    const names: [string, string][] = [[HUB_ADDRESS, "kubernetes.default.svc.cluster.local"]];
    for (const { metadata, spec } of this.services.filter((service) => service.spec.selector)) {
      const domain = `${metadata.name}.${metadata.namespace}.svc.cluster.local`;
      for (const { pod, host, isReady } of this.pods.values()) {
        const isSelected = Object.entries(spec.selector).every(([key, value]) => pod.metadata.labels?.[key] === value);
        if (host === undefined || !isSelected || !(isReady || spec.publishNotReadyAddresses)) continue;
        names.push([host.address, domain]);
        if (pod.spec.subdomain === metadata.name) names.push([host.address, `${pod.spec.hostname}.${domain}`]);
      }
    }
    this.sandbox.setNames(names);
  }

  private async runPod(running: RunningPod): Promise<void> {
    const { metadata, spec } = running.pod;
    const { name, uid } = metadata;
    const path = `/api/v1/namespaces/${metadata.namespace}/pods/${name}`;
    const isDeleted = (): boolean => this.isStopped || running.pod.metadata.deletionTimestamp !== undefined;
    const report = async (phase: string, isReady: boolean): Promise<void> => {
      running.isReady = isReady;
      const condition = {
        type: "Ready",
        status: isReady ? "True" : "False",
        lastTransitionTime: new Date().toISOString(),
      };
      await this.api.request("PATCH", `${path}/status`, { status: { phase, conditions: [condition] } });
    };
    this.pods.set(name, running);
    running.host = await this.sandbox.addHost();
    this.publishNames();
    let code = 0;
    for (const each of spec.initContainers ?? []) {
      code = await (await this.startContainer(running, each)).exited;
      if (code !== 0) throw new Error(`${each.name} of ${name} failed:\n${this.sandbox.log(name)}`);
    }
    const [main] = spec.containers;
    while (!isDeleted()) {
      const container = await this.startContainer(running, main);
      running.container = container;
      await report("Running", false);
      await probe(container, main, isDeleted, (isReady) => isReady === running.isReady || report("Running", isReady));
      if (container.isRunning() && !this.isStopped) {
        await report("Running", false);
        await terminate(container, main, running.pod.metadata.deletionGracePeriodSeconds * 1000);
      }
      code = await container.exited;
      this.exits.push({ name, code, wasDeleted: isDeleted() });
      if (spec.restartPolicy === "Never" || isDeleted()) break;
      await report("Running", false);
      do await Bun.sleep(RESTART_MS);
      while (this.held.has(name) && !isDeleted());
    }
    await this.sandbox.unplug(running.host);
    this.pods.delete(name);
    await report(code === 0 ? "Succeeded" : "Failed", false);
    if (isDeleted()) {
      // The API server may have removed it already, and the controller may have made its successor.
      await this.api.request("DELETE", path, { gracePeriodSeconds: 0, preconditions: { uid } }).catch(() => {});
    }
  }

  private async startContainer({ pod, host }: RunningPod, container: Resource): Promise<Container> {
    const secrets = (await this.api.request("GET", `/api/v1/namespaces/${pod.metadata.namespace}/secrets`)).items;
    const secret = (name: string, key: string): string =>
      Buffer.from(secrets.find(({ metadata }) => metadata.name === name).data[key], "base64").toString();
    const env = {
      KUBERNETES_SERVICE_HOST: HUB_ADDRESS,
      KUBERNETES_SERVICE_PORT: "6443",
      ...environmentOf({ ...pod, status: { hostIP: HUB_ADDRESS } }, container, secret),
    };
    const mounts = container.volumeMounts.map(async ({ name, mountPath, readOnly }) => {
      const volume = pod.spec.volumes.find((each) => each.name === name);
      return { from: await this.volumePath(pod, volume), to: mountPath, readOnly };
    });
    const command = this.crashes(pod) ? ["sh", "-c", "exit 137"] : container.command;
    const log = pod.metadata.labels["job-name"] ?? pod.metadata.name;
    return this.sandbox.run({ host, command, env, mounts: await Promise.all(mounts), log });
  }

  private async volumePath({ metadata: { namespace, uid }, spec }: Resource, volume: Resource): Promise<string> {
    const base = `/api/v1/namespaces/${namespace}`;
    const claim = volume.persistentVolumeClaim?.claimName;
    if (claim)
      return this.sandbox.volume(
        (await this.api.request("GET", `${base}/persistentvolumeclaims/${claim}`)).metadata.uid,
      );
    const path = this.sandbox.volume(uid, volume.name);
    const write = (files: Record<string, string> = {}, encoding: BufferEncoding = "utf8"): void => {
      for (const [name, text] of Object.entries(files)) {
        writeFileSync(join(path, ".new"), text, encoding);
        renameSync(join(path, ".new"), join(path, name));
      }
    };
    for (const { configMap, secret, serviceAccountToken } of volume.projected?.sources ?? [volume]) {
      if (configMap) write((await this.api.request("GET", `${base}/configmaps/${configMap.name}`))?.data);
      if (secret) write((await this.api.request("GET", `${base}/secrets/${secret.secretName}`)).data, "base64");
      if (serviceAccountToken) {
        const { status } = await this.api.request(
          "POST",
          `${base}/serviceaccounts/${spec.serviceAccountName}/token`,
          {},
        );
        write({ [serviceAccountToken.path]: status.token });
      }
    }
    return path;
  }
}

/** The kubelet does not verify the certificate of an HTTPS probe. */
function commandOf({ exec, httpGet }: Resource): string[] {
  if (exec) return exec.command;
  return ["curl", "-fsk", "--noproxy", "*", `${httpGet.scheme}://127.0.0.1:${httpGet.port}${httpGet.path}`];
}

/** Runs the startup probe and then the readiness probe, until the container ends or its pod is deleted. */
async function probe(
  container: Container,
  { startupProbe, readinessProbe }: Resource,
  isDeleted: () => boolean,
  report: (isReady: boolean) => unknown,
): Promise<void> {
  let current = startupProbe ?? readinessProbe;
  if (current === undefined) await report(true);
  for (let dueMs = 0; container.isRunning() && !isDeleted(); await Bun.sleep(100)) {
    if (current === undefined || Date.now() < dueMs) continue;
    const { exitCode } = await container.exec(commandOf(current), { timeoutMs: current.timeoutSeconds * 1000 });
    dueMs = Date.now() + current.periodSeconds * 1000;
    if (current === readinessProbe) await report(exitCode === 0);
    else if (exitCode === 0) [current, dueMs] = [readinessProbe, 0];
  }
}

async function terminate(container: Container, { lifecycle }: Resource, graceMs: number): Promise<void> {
  const timer = setTimeout(() => container.signal("SIGKILL"), graceMs);
  if (lifecycle?.preStop) await container.exec(lifecycle.preStop.exec.command, { timeoutMs: graceMs });
  container.signal("SIGTERM");
  await container.exited;
  clearTimeout(timer);
}
