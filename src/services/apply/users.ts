/** KafkaUser: plans the changes to ACLs, quotas and SCRAM credentials, and exports them. */

import { rankOf } from "../../../protocol/acl-presets.ts";
import type { Acl } from "../../client/admin/acls.ts";
import type { Client } from "../../client/client.ts";
import { ConfigError } from "../../common/files/config-error.ts";
import { ITERATIONS_MIN } from "../../common/security/sasl/scram.ts";
import { aclText, addAcls, removeAcls } from "../cluster-state/acls.ts";
import { through } from "../cluster-state/entries.ts";
import { aclsOf, isDeclarable, rulesOf } from "./acls.ts";
import { type Declared, type Exported, quotaNames } from "./documents.ts";
import { type Caller, callerOf, closesOpenCluster, lockedOut } from "./lockout.ts";
import { type PasswordCheck, type PasswordSource, passwordOf } from "./passwords.ts";
import { ApplyFailed, changed, inBatches, type Plan, sentence } from "./plan.ts";
import {
  alterQuotas,
  type Credential,
  deleteCredentials,
  describeUsers,
  emptyUser,
  mayAlterCluster,
  type NewCredential,
  type QuotaUpdate,
  setCredentials,
  supportsCidrHosts,
  type UserState,
} from "./user-requests.ts";

type User = Declared<"KafkaUser">;

const MECHANISM = "SCRAM-SHA-512";

export interface Passwords {
  readonly source: PasswordSource;
  readonly check: PasswordCheck;
}

export async function planUsers(
  client: Client,
  users: readonly User[],
  passwords: Passwords,
  plan: Plan,
): Promise<void> {
  if (users.length === 0 && !plan.options.prunedKinds.has("KafkaUser")) return;
  const { byName, hasAuthorizer } = await describeUsers(client);
  const caller = callerOf(client);
  const planner = new UserPlanner(passwords, plan);
  const names = new Set(users.map(({ name }) => name));
  for (const user of users) {
    if (!hasAuthorizer && user.spec.authorization?.acls.length) {
      plan.problems.push(
        `${user.at("authorization")}: User ${user.name} has ACLs, but the cluster has no authorizer: set authorizer.class.name.`,
      );
    }
    // A TLS user is CN=NAME. The password that it had as NAME ends, unless another document or --prune sees to that.
    const { documentName } = user;
    const isTaken = names.has(documentName) || plan.options.isPruned("KafkaUser", documentName);
    const former = user.name === `CN=${documentName}` && !isTaken ? byName.get(documentName) : undefined;
    await planner.declare(user, byName.get(user.name), former);
  }
  for (const [name, state] of byName) {
    if (!plan.options.isPruned("KafkaUser", name)) continue;
    if (name === caller.name && caller.mechanism !== undefined) {
      plan.problems.push(`User ${name} would be deleted, but this command runs as it.`);
    }
    planner.delete(name, state);
  }
  await planner.schedule(client, users, caller);
  // A node that applies files at its startup needs no rights, and has no password.
  if (plan.options.isUnattended) return;
  await planner.checkLockout(
    client,
    caller,
    users,
    [...byName.values()].flatMap(({ acls }) => acls),
  );
}

const isLoginOf = (caller: Caller, { user, mechanism }: Credential): boolean =>
  user === caller.name && mechanism === caller.mechanism;

/** The lines of one user's change. */
interface Lines {
  readonly details: string[];
  readonly removals: string[];
}

class UserPlanner {
  readonly #passwords: Passwords;
  readonly #plan: Plan;
  readonly #newAcls: Acl[] = [];
  readonly #oldAcls: Acl[] = [];
  readonly #quotas: QuotaUpdate[] = [];
  readonly #newCredentials: NewCredential[] = [];
  readonly #oldCredentials: Credential[] = [];

  constructor(passwords: Passwords, plan: Plan) {
    this.#passwords = passwords;
    this.#plan = plan;
  }

  /** `former` is the SCRAM user whose place a TLS user takes. */
  async declare(user: User, existing: UserState | undefined, former: UserState | undefined): Promise<void> {
    const { name, spec } = user;
    const current = existing ?? emptyUser();
    const lines: Lines = { details: [], removals: [] };
    if (spec.authentication?.type === "scram-sha-512") await this.#comparePassword(user, current, lines);
    else this.#removeCredentials(name, current, lines);
    if (spec.authentication?.type === "tls") {
      this.#plan.warnings.push(
        "No certificate is issued for a user of the type tls: get one for CN=NAME from your CA.",
      );
    }
    const quotas = Object.entries(spec.quotas).map(
      ([field, value]) => [quotaNames[field as keyof typeof quotaNames], value as number] as const,
    );
    this.#compareQuotas(name, new Map(quotas), current, lines);
    this.#compareAcls(
      aclsOf(name, spec.authorization?.acls ?? []),
      current.acls.filter(isDeclarable),
      lines,
      spec.authorization !== undefined,
    );
    // Kafka has no user without a credential, a quota or an ACL.
    const action = existing === undefined && lines.details.length > 0 ? "create" : "update";
    for (const mechanism of former?.credentials.keys() ?? []) {
      this.#oldCredentials.push({ user: user.documentName, mechanism });
      lines.details.push(`- ${mechanism} password of ${user.documentName}`);
    }
    this.#plan.add({ action, kind: "KafkaUser", name, details: lines.details }, lines.removals);
  }

  delete(name: string, current: UserState): void {
    const lines: Lines = { details: [], removals: [] };
    this.#removeCredentials(name, current, lines);
    this.#compareQuotas(name, new Map(), current, lines);
    this.#compareAcls(new Map(), current.acls, lines, false);
    this.#plan.add({ action: "delete", kind: "KafkaUser", name, details: [] }, lines.removals);
  }

  async schedule(client: Client, users: readonly User[], caller: Caller): Promise<void> {
    const plan = this.#plan;
    const needsAlter = [this.#newAcls, this.#oldAcls, this.#newCredentials, this.#oldCredentials].flat().length > 0;
    if (needsAlter && !(await mayAlterCluster(client))) {
      plan.problems.push(
        "Changing ACLs and passwords needs the Alter operation on the cluster, which this user lacks.",
      );
    }
    const withNetwork = new Set(this.#newAcls.filter(({ host }) => host.includes("/")).map((acl) => acl.principal));
    if (withNetwork.size > 0 && !(await supportsCidrHosts(client))) {
      for (const { name, at } of users.filter((user) => withNetwork.has(`User:${user.name}`))) {
        plan.problems.push(
          `${at("authorization")}: User ${name} has an ACL whose host is a network, which needs metadata.version 4.4-IV1.`,
        );
      }
    }
    const quotas = inBatches(this.#quotas);
    for (const batch of quotas) {
      for (const [name, { message }] of await alterQuotas(client, batch, true)) {
        const at = users.find((user) => user.name === name)?.at("quotas");
        plan.problems.push(`${at === undefined ? "" : `${at}: `}Quotas of ${name}: ${sentence(message)}`);
      }
    }
    plan.addSteps("Setting quotas", quotas, async (batch) => {
      const [failed] = await alterQuotas(client, batch, false);
      if (failed !== undefined) throw new ApplyFailed(`Quotas of ${failed[0]}: ${sentence(failed[1].message)}`);
    });
    // Between two requests, no ACL may allow what a missing one was to deny.
    const denyFirst = (acls: readonly Acl[]): Acl[] => acls.toSorted((a, b) => rankOf(a) - rankOf(b));
    plan.addSteps("Creating ACLs", inBatches(denyFirst(this.#newAcls)), (batch) => addAcls(through(client), batch));
    plan.addSteps("Deleting ACLs", inBatches(denyFirst(this.#oldAcls).reverse()), (batch) =>
      removeAcls(through(client), batch),
    );
    const own = this.#newCredentials.filter((each) => isLoginOf(caller, each));
    const others = this.#newCredentials.filter((each) => !isLoginOf(caller, each));
    plan.addSteps("Setting passwords", byMechanism(others), (batch) => setCredentials(client, batch));
    if (own.length > 0) plan.setOwnPassword = () => setCredentials(client, own);
    plan.addSteps("Deleting credentials", byMechanism(this.#oldCredentials), (batch) =>
      deleteCredentials(client, batch),
    );
  }

  /** `before` are the ACLs of all users. */
  async checkLockout(client: Client, caller: Caller, users: readonly User[], before: readonly Acl[]): Promise<void> {
    const { problems, risks } = this.#plan;
    const isOwn = (credential: Credential): boolean => isLoginOf(caller, credential);
    const declared = users.find(({ name, documentName }) => name === caller.name || documentName === caller.name);
    if (declared !== undefined && this.#oldCredentials.some(isOwn)) {
      problems.push(
        `${declared.at()}: The password of ${caller.name} would be deleted, but this command authenticates with it. Declare it with authentication.type: scram-sha-512.`,
      );
    }
    if (this.#newCredentials.some((each) => isOwn(each) && each.password !== caller.password)) {
      risks.push(`The password of ${caller.name} changes, and this command authenticates with the old one.`);
    }
    const change = { before, created: this.#newAcls, deleted: this.#oldAcls };
    for (const principal of lockedOut(caller.name, change, await closesOpenCluster(client, change))) {
      const runs = caller.name === undefined ? "may run" : "runs";
      risks.push(
        `${principal} loses the Alter operation on the cluster, and this command ${runs} as it. Only a super user could undo that.`,
      );
    }
  }

  async #comparePassword(user: User, { credentials }: UserState, lines: Lines): Promise<void> {
    const plan = this.#plan;
    const { name, documentName, at } = user;
    const exists = credentials.has(MECHANISM);
    if (exists && plan.options.passwords === "keep") return;
    let password: string | null;
    try {
      password = passwordOf(user, this.#passwords.source);
      // After `odradek users rotate-password`, the user's only password can be that of SCRAM-SHA-256.
      if (password === null && credentials.size === 0) {
        throw new ConfigError(
          `It has no password, and none is generated: set authentication.password, or name a secrets directory that has ${documentName}/password.`,
        );
      }
    } catch (cause) {
      if (!(cause instanceof ConfigError)) throw cause;
      plan.problems.push(`${at("authentication", "password")}: User ${name}: ${cause.message}`);
      return;
    }
    if (password === null) return;
    if (exists && plan.options.passwords === "compare") {
      const isCurrent = await this.#passwords.check(name, password);
      if (isCurrent === null) plan.uncompared.push(`KafkaUser ${name}`);
      if (isCurrent !== false) return;
    }
    // A credential of the other mechanism would keep the old password valid.
    for (const mechanism of new Set([...credentials.keys(), MECHANISM] as const)) {
      const iterations = credentials.get(mechanism) ?? ITERATIONS_MIN;
      this.#newCredentials.push({ user: name, mechanism, password, iterations });
      lines.details.push(`${credentials.has(mechanism) ? "~" : "+"} ${mechanism} password`);
    }
  }

  #removeCredentials(user: string, { credentials }: UserState, lines: Lines): void {
    for (const mechanism of credentials.keys()) {
      lines.removals.push(`${mechanism} password`);
      if (this.#plan.options.prunes) this.#oldCredentials.push({ user, mechanism });
    }
  }

  #compareQuotas(user: string, wanted: ReadonlyMap<string, number>, { quotas }: UserState, lines: Lines): void {
    const ops: QuotaUpdate["ops"] = [];
    for (const [key, value] of wanted) {
      if (quotas.get(key) === value) continue;
      ops.push({ key, value, remove: false });
      lines.details.push(changed(key, quotas.get(key), value));
    }
    for (const [key, value] of quotas) {
      if (wanted.has(key)) continue;
      if (this.#plan.options.prunes) ops.push({ key, value: 0, remove: true });
      lines.removals.push(`${key}: ${value}`);
    }
    if (ops.length > 0) this.#quotas.push({ user, ops });
  }

  /** With `isExact`, other ACLs are removed even without pruning, as Strimzi removes them. */
  #compareAcls(wanted: ReadonlyMap<string, Acl>, acls: readonly Acl[], lines: Lines, isExact: boolean): void {
    const current = new Map(acls.map((acl) => [aclText(acl), acl]));
    for (const [text, acl] of wanted) {
      if (current.has(text)) continue;
      this.#newAcls.push(acl);
      lines.details.push(`+ ${text}`);
    }
    for (const [text, acl] of current) {
      if (wanted.has(text)) continue;
      if (isExact || this.#plan.options.prunes) this.#oldAcls.push(acl);
      if (isExact) lines.details.push(`- ${text}`);
      else lines.removals.push(text);
    }
  }
}

/** SCRAM-SHA-512 is last: it is the one that the next run compares, if this one is interrupted. */
function byMechanism<Item extends Credential>(credentials: readonly Item[]): Item[][] {
  const others = credentials.filter(({ mechanism }) => mechanism !== MECHANISM);
  return [...inBatches(others), ...inBatches(credentials.filter(({ mechanism }) => mechanism === MECHANISM))];
}

/** `leaveOut` receives what no KafkaUser can declare. */
export async function exportUsers(client: Client, leaveOut: (what: string) => void): Promise<Exported[]> {
  const { byName, others } = await describeUsers(client);
  for (const other of others) leaveOut(other);
  return [...byName.keys()].sort().flatMap((name): Exported[] => {
    const { acls, quotas, credentials } = byName.get(name) as UserState;
    for (const acl of acls) if (!isDeclarable(acl)) leaveOut(`${aclText(acl)} of User:${name}`);
    for (const mechanism of credentials.keys())
      if (mechanism !== MECHANISM) leaveOut(`${mechanism} password of ${name}`);
    const rules = rulesOf(acls.filter(isDeclarable));
    const rates = Object.entries(quotaNames).flatMap(([field, key]) =>
      quotas.has(key) ? [[field, quotas.get(key)]] : [],
    );
    const commonName = credentials.size > 0 ? undefined : /^CN=([^,]+)$/.exec(name)?.[1];
    const type = credentials.size > 0 ? "scram-sha-512" : commonName && "tls-external";
    if (type !== "scram-sha-512" && rules.length + rates.length === 0) return [];
    const spec = {
      authentication: type && { type },
      authorization: rules.length === 0 ? undefined : { type: "simple", acls: rules },
      quotas: rates.length === 0 ? undefined : Object.fromEntries(rates),
    };
    return [{ kind: "KafkaUser", metadata: { name: commonName ?? name }, spec }];
  });
}
