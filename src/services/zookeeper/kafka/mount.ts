/** Adds Kafka's znodes and /odradek to the tree of a ZooKeeper server, and routes the writes to them. */

import type { Cancel } from "../../../../base/ports.ts";
import { utf8Length } from "../../../../protocol/bytes/text.ts";
import { KafkaError } from "../../../../protocol/errors.ts";
import { authenticates } from "../../../broker/config/listener-config.ts";
import type { StaticConfig } from "../../../broker/config/static-config.ts";
import type { ControllerChannel } from "../../../broker/metadata/controller/channel.ts";
import { emptyImage, type MetadataImage } from "../../../broker/metadata/image.ts";
import { javaHostText } from "../../../broker/server/host-text.ts";
import { isTurnedOff } from "../../../common/config/fail-closed.ts";
import { ZooKeeperError } from "../protocol/errors.ts";
import { ANY_VERSION, createModes, isOpenAcl } from "../protocol/messages.ts";
import type { Caller, ComputedNode, Mount, MountWrite } from "../server/mount.ts";
import type { ClusterStore, EarlyConfig } from "./cluster-store.ts";
import { parseConfig, writeConfig } from "./config-writes.ts";
import { anonymousCalls, type ControllerCall, zooKeeperErrorOf } from "./controller-calls.ts";
import {
  addressesText,
  CLUSTER_PATH,
  type ClusterDescription,
  controllerOnlySettings,
  hasAuthorizer,
  IMPORT_REFUSED,
  JOIN_PATH,
  JoinRequest,
  OWN_ROOT,
} from "./discovery.ts";
import { type Entity, entityAt } from "./entities.ts";
import { bytesOf, parseJson, textOf } from "./json.ts";
import * as topics from "./topic-writes.ts";
import { aclRoots, computedChildren, type ViewNode, type ViewState, viewNode } from "./view.ts";

/** The limit of a string in Kafka's requests and records, into which the names in a path go. */
const PATH_BYTES_MAX = 32_767;
const SASL_PROTOCOL_ID_MIN = 2;
const LOGGED_CHARACTERS_MAX = 500;
const shownParts = ["brokers", "topicsById", "configs", "clientQuotas", "scramCredentials"] as const;

export interface KafkaMountOptions {
  /** The controller's. */
  readonly config: StaticConfig;
  readonly clusterId: string;
  readonly store: ClusterStore;
  readonly controller: ControllerChannel;
  /** For what clients cause, so limited in rate. */
  readonly warn: (message: string) => void;
  readonly info: (message: string) => void;
}

export class KafkaMount implements Mount, ViewState {
  image: MetadataImage = emptyImage();
  readonly clusterId: string;
  private readonly options: KafkaMountOptions;
  private readonly subscribers = new Set<() => void>();

  constructor(options: KafkaMountOptions) {
    this.options = options;
    this.clusterId = options.clusterId;
  }

  show(image: MetadataImage): void {
    const before = this.image;
    this.image = image;
    if (shownParts.some((part) => before[part] !== image[part])) this.changed();
  }

  subscribe(changed: () => void): Cancel {
    this.subscribers.add(changed);
    return () => void this.subscribers.delete(changed);
  }

  pendingConfig(topic: string): string | null {
    return this.options.store.pendingConfig(topic);
  }

  pendingTopics(): readonly string[] {
    return this.options.store.pendingTopics();
  }

  ownsBelow(path: string): boolean {
    const { chroot } = this.options.store;
    if (path === "/" || this.owns(path)) return true;
    if (chroot === null) return false;
    const isAboveKafka = `${chroot}/`.startsWith(`${path}/`);
    return isAboveKafka || (path.startsWith(chroot) && computedChildren.has(path.slice(chroot.length)));
  }

  owns(path: string): boolean {
    return isOwn(path) || this.segmentsOf(path) !== null;
  }

  sourceOf(path: string): object | undefined {
    const [top, second, name, more] = this.segmentsOf(path) ?? [];
    if (second !== "topics" || name === undefined || more !== undefined) return undefined;
    const topic = this.image.topicsByName.get(name);
    if (top === "brokers") return topic;
    return top === "config" && topic !== undefined ? this.image.configs : undefined;
  }

  read(path: string): ComputedNode | null {
    const node = this.node(path);
    if (node === null) return null;
    const { data: text, stat } = node;
    const data = text === null ? null : bytesOf(text);
    return { data, stat: { version: versionOf(data), ...stat } };
  }

  children(path: string): readonly string[] {
    if (this.owns(path)) return this.node(path)?.children?.() ?? [];
    const parent = path === "/" ? "" : path;
    const { chroot } = this.options.store;
    const names = chroot !== null && parent.startsWith(chroot) ? computedChildren.get(parent.slice(chroot.length)) : [];
    return (names ?? []).filter((name) => this.node(`${parent}/${name}`) !== null);
  }

  async write(request: MountWrite, { address }: Caller): Promise<void> {
    const { store, controller, warn } = this.options;
    const { op, path } = request;
    const segments = this.segmentsOf(path);
    if (segments !== null && !aclRoots.includes(segments[0] ?? "")) checkPreconditions(request, this.read(path));
    try {
      const call = anonymousCalls(controller, javaHostText(address.host));
      if (op === "setData" && path === JOIN_PATH) {
        await store.join(parseJson(JoinRequest, request.data), (config) => this.importConfig(config, call));
      } else if (segments === null) throw new ZooKeeperError("NOAUTH", `${OWN_ROOT} is read-only`);
      else if (this.demandsAuthentication()) {
        throw new ZooKeeperError("NOAUTH", "The cluster requires authentication: use --bootstrap-server");
      } else await this.route(request, segments, call);
    } catch (failure) {
      const error = failure instanceof KafkaError ? zooKeeperErrorOf(failure) : failure;
      if (error instanceof ZooKeeperError) {
        const { code, message } = error;
        warn(`Rejected ${op} of ${quoted(path)} from ${address.host} with ${code}: ${quoted(message)}`);
      }
      throw error;
    } finally {
      this.changed();
    }
  }

  private async importConfig({ path, data }: EarlyConfig, call: ControllerCall): Promise<void> {
    if (this.refusesImport()) throw new ZooKeeperError("NOTEMPTY", `Cannot import ${path}: ${IMPORT_REFUSED}`);
    try {
      const entity = entityAt(path.split("/").slice(2));
      if (entity === null || utf8Length(path) > PATH_BYTES_MAX)
        throw new ZooKeeperError("BADARGUMENTS", "It names no entity");
      await writeConfig(call, this.image, entity, parseConfig(data));
    } catch (failure) {
      const error = failure instanceof KafkaError ? zooKeeperErrorOf(failure) : failure;
      if (!(error instanceof ZooKeeperError) || error.code === "CONNECTIONLOSS") throw error;
      const remedy =
        error.code === "NOAUTH" ? " Add User:ANONYMOUS to super.users until the first broker has joined." : "";
      throw new ZooKeeperError("NOTEMPTY", `Cannot import ${path}: ${error.message}${remedy}`);
    }
    this.options.info(`Imported ${quoted(path)}, which was written before the first broker joined`);
  }

  /** Any ZooKeeper client can write a credential and ask to join, so a secured cluster needs the operator's consent. */
  private refusesImport(): boolean {
    const isEnabled = this.options.config.values.get("odradek.zookeeper.unauthenticated.import.enable")?.value === true;
    return this.demandsAuthentication() && !(isEnabled && this.image.brokers.size === 0);
  }

  private changed(): void {
    for (const changed of this.subscribers) changed();
  }

  /** The path after the chroot; null unless it is one of Kafka's computed paths. */
  private segmentsOf(path: string): string[] | null {
    const { chroot } = this.options.store;
    if (chroot === null || !path.startsWith(`${chroot}/`)) return null;
    const segments = path.slice(chroot.length + 1).split("/");
    const [top = "", second = ""] = segments;
    const isComputed = computedChildren.get("")?.includes(top) || computedChildren.get(`/${top}`)?.includes(second);
    return isComputed || aclRoots.includes(top) ? segments : null;
  }

  private node(path: string): ViewNode | null {
    if (path === OWN_ROOT) return { data: null, children: () => ["cluster", "join"] };
    if (path === CLUSTER_PATH) return { data: JSON.stringify(this.describeCluster()) };
    if (path === JOIN_PATH) return { data: null };
    const segments = this.segmentsOf(path);
    if (segments !== null) return viewNode(this, segments);
    const data = this.options.store.text(path);
    return data === null ? null : { data };
  }

  private describeCluster(): ClusterDescription {
    const { config, store } = this.options;
    const textIn = (name: string): string => config.values.get(name)?.text ?? "";
    const [only, ...others] = this.image.brokers.values();
    return {
      version: 1,
      clusterId: this.clusterId,
      voters: textIn("controller.quorum.voters"),
      protocol: config.listeners[0]?.protocol ?? "PLAINTEXT",
      authenticates: this.controllerAuthenticates(),
      hasAuthorizer: hasAuthorizer(config),
      refusesImport: this.refusesImport(),
      chroot: store.chroot,
      brokers: [...this.image.brokers.keys()],
      onlyBrokerAddresses: only === undefined || others.length > 0 ? null : addressesText(only.endpoints.values()),
      turnedOff: config.notes.filter(isTurnedOff),
      settings: Object.fromEntries(controllerOnlySettings.map((name) => [name, textIn(name)])),
    };
  }

  private controllerAuthenticates(): boolean {
    const { config } = this.options;
    return config.listeners.every((listener) => authenticates(config, listener));
  }

  /** A broker that is configured with the voters can register without the checks of `zookeeper.connect`. */
  private demandsAuthentication(): boolean {
    const endpoints = [...this.image.brokers.values()].flatMap((broker) => [...broker.endpoints.values()]);
    return this.controllerAuthenticates() || endpoints.some((each) => each.securityProtocol >= SASL_PROTOCOL_ID_MIN);
  }

  private async route(request: MountWrite, segments: readonly string[], call: ControllerCall): Promise<void> {
    const data = request.op === "delete" ? null : request.data;
    const [top, , name = ""] = segments;
    if (request.op === "create" && request.flags !== createModes.PERSISTENT) throw unimplemented();
    if (request.op === "create" && !isOpenAcl(request.acl)) {
      throw new ZooKeeperError("UNIMPLEMENTED", "Kafka's znodes cannot have an ACL: use kafka-acls --bootstrap-server");
    }
    if (utf8Length(request.path) > PATH_BYTES_MAX) {
      throw new ZooKeeperError("BADARGUMENTS", `The path is longer than ${PATH_BYTES_MAX} bytes`);
    }
    const entity = top === "config" ? entityAt(segments.slice(1)) : null;
    if (entity !== null) return this.writeEntity(request, entity, call);
    const topic = this.image.topicsByName.get(name);
    switch (`${request.op} /${segments.map((each, index) => (index === 2 ? "*" : each)).join("/")}`) {
      case "create /brokers/topics/*":
        return this.createTopic(name, data, call);
      case "setData /brokers/topics/*":
        return topic === undefined ? undefined : topics.addPartitions(call, topic, data);
      case "create /admin/delete_topics/*":
        return this.deleteTopic(name, call);
      case "create /admin/reassign_partitions":
        return topics.reassignPartitions(call, data);
      case "create /admin/preferred_replica_election":
        return topics.electPreferredLeaders(call, data);
      case "create /config/users/*/clients":
        return; // it appears with its first child
      default:
        throw unimplemented();
    }
  }

  private async writeEntity(request: MountWrite, entity: Entity, call: ControllerCall): Promise<void> {
    const isPending = entity.kind === "topic" && !this.image.topicsByName.has(entity.name);
    if (request.op === "delete" && !isPending) throw unimplemented();
    const data = request.op === "delete" ? null : request.data;
    const isEmpty = request.op !== "setData" && textOf(data) === "";
    const config = isEmpty ? new Map<string, string>() : parseConfig(data);
    await this.options.store.purgeNotifications();
    if (!isPending) return writeConfig(call, this.image, entity, config);
    await topics.validateNewTopic(call, entity.name, config);
    await this.options.store.setPendingConfig(entity.name, isEmpty ? null : textOf(data));
  }

  private async createTopic(name: string, data: Uint8Array | null, call: ControllerCall): Promise<void> {
    const pending = this.pendingConfig(name);
    await topics.createTopic(call, name, data, pending === null ? new Map() : parseConfig(bytesOf(pending)));
    await this.options.store.setPendingConfig(name, null);
  }

  /** As with ZooKeeper, the marker is accepted and dropped where deletion is disabled. */
  private async deleteTopic(name: string, call: ControllerCall): Promise<void> {
    const { config, store, warn } = this.options;
    const broker = [...this.image.brokers.keys()].find((id) => store.keepsTopics(id));
    if (broker === undefined && config.values.get("delete.topic.enable")?.value === true) {
      return topics.deleteTopic(call, name);
    }
    const owner = broker === undefined ? "the controller" : `broker ${broker}`;
    warn(`Not deleting topic ${quoted(name)}: delete.topic.enable is false on ${owner}`);
  }
}

function isOwn(path: string): boolean {
  return path === OWN_ROOT || path.startsWith(`${OWN_ROOT}/`);
}

function quoted(text: string): string {
  return JSON.stringify(text.slice(0, LOGGED_CHARACTERS_MAX));
}

function unimplemented(): ZooKeeperError {
  return new ZooKeeperError("UNIMPLEMENTED", "No controller operation corresponds to this write");
}

function checkPreconditions(request: MountWrite, node: ComputedNode | null): void {
  if (request.op === "create") {
    if (node !== null) throw new ZooKeeperError("NODEEXISTS");
  } else if (node === null) throw new ZooKeeperError("NONODE");
  else if (request.version !== ANY_VERSION && request.version !== node.stat?.version) {
    throw new ZooKeeperError("BADVERSION");
  }
}

/** The image counts no changes, so a hash (FNV-1a) of the data lets a conditional write notice one. */
function versionOf(data: Uint8Array | null): number {
  if (data === null) return 0;
  return data.reduce((hash, byte) => Math.imul(hash ^ byte, 0x0100_0193), 0x811c_9dc5) >>> 1;
}
