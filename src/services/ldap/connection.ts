/** One connection to one server of the directory, with the steps of a login. A failure names its step. */
import { isIP, type Socket, connect as tcpConnect } from "node:net";
import { type ConnectionOptions, connect as tlsConnect } from "node:tls";
import { Client, type Entry, ResultCodeError, SizeLimitExceededError } from "ldapts";
import { messageOf } from "../../../base/message-of.ts";
import type { Clock } from "../../../base/ports.ts";
import { GROUP_PREFIX, type TokenGroups, UNKNOWN_GROUPS } from "../../../protocol/principals.ts";
import type { LdapSettings } from "../../broker/config/ldap.ts";
import type { LdapStep } from "../../client/network/check-directory.ts";
import { filterText, parseFilter } from "./filters.ts";

export class LdapFailure extends Error {
  readonly step: LdapStep;

  constructor(step: LdapStep, message: string) {
    super(message);
    this.step = step;
  }
}

export interface LdapUser {
  readonly dn: string;
  /** As the directory spells it. */
  readonly name: string;
  /** Active Directory does not list a user among the members of its primary group. */
  readonly primaryGroupSid: string | null;
}

export interface ConnectionParts {
  readonly settings: LdapSettings;
  readonly clock: Clock;
  /** Undefined for the public CAs. */
  readCa(): string | undefined;
}

/** As for a token. A user with more has unknown groups. */
const GROUPS_MAX = 1_000;
/** The groups whose parents one search asks for. */
const MEMBERS_PER_SEARCH = 50;
const PAGE_SIZE = 500;
/** The result codes with which a server rejects a user: a constraint, no password, wrong credentials, unwilling. */
const REJECTIONS: readonly number[] = [19, 48, 49, 53];
const resultNames: Readonly<Record<number, string>> = {
  8: "the server requires TLS",
  13: "the server requires TLS",
  32: "no such entry, or the account may not read it",
  34: "invalid DN",
  49: "invalid credentials",
};
/** Active Directory's `data` codes within "invalid credentials". */
const accountStates: Readonly<Record<string, string>> = {
  "532": "expired password",
  "533": "disabled account",
  "701": "expired account",
  "773": "password that must be changed",
  "775": "locked account",
};

export class LdapConnection {
  readonly #url: string;
  readonly #parts: ConnectionParts;
  readonly #sockets: Socket[] = [];
  #client!: Client;
  #step: LdapStep = "connect";
  #isClosed = false;

  /** Connects, binds as the search account, runs `use`, and closes. @throws LdapFailure, also at the timeout */
  static async with<Result>(
    url: string,
    parts: ConnectionParts,
    timeoutMs: number,
    use: (connection: LdapConnection) => Promise<Result>,
  ): Promise<Result> {
    const connection = new LdapConnection(url, parts);
    const late = Promise.withResolvers<never>();
    const cancel = parts.clock.after(timeoutMs, () => late.reject(new Error(`no response within ${timeoutMs} ms`)));
    try {
      return await Promise.race([connection.#open().then(() => use(connection)), late.promise]);
    } catch (failure) {
      throw new LdapFailure(connection.#step, reasonOf(failure));
    } finally {
      cancel();
      connection.#close();
    }
  }

  private constructor(url: string, parts: ConnectionParts) {
    this.#url = url;
    this.#parts = parts;
  }

  /** The entries that a typed name matches: at most two. */
  async findUsers(typed: string, filter = this.#parts.settings.users.filter): Promise<LdapUser[]> {
    const { baseDn, attribute } = this.#parts.settings.users;
    this.#step = "user search";
    const { searchEntries } = await this.#client.search(baseDn, {
      filter: parseFilter(filterText(filter, typed)),
      attributes: [attribute, "objectSid", "primaryGroupID"],
      explicitBufferAttributes: ["objectSid"],
      sizeLimit: 2,
    });
    return searchEntries.map((entry) => {
      // The least of several values, so that each of them logs in as the same principal.
      const [name = ""] = valuesOf(entry, attribute).sort();
      return { dn: entry.dn, name, primaryGroupSid: primaryGroupOf(entry) };
    });
  }

  /** Null if the password is right, else what is wrong. Afterwards the search account is bound again. */
  async verify({ dn }: LdapUser, password: string): Promise<string | null> {
    this.#step = "user bind";
    // With either of them empty, a directory reports an anonymous bind as a success.
    if (dn === "" || password === "") return "wrong password";
    try {
      await this.#client.bind(dn, password);
    } catch (failure) {
      if (!(failure instanceof ResultCodeError && REJECTIONS.includes(failure.code))) throw failure;
      return accountStates[/ data (\w+),/.exec(failure.message)?.[1] ?? ""] ?? "wrong password";
    }
    await this.#bindSearchAccount();
    return null;
  }

  /** With the groups of those groups, level by level. A cycle ends at the first group that is seen again. */
  async groupsOf(user: LdapUser): Promise<TokenGroups> {
    const { baseDn, filter, attribute } = this.#parts.settings.groups;
    this.#step = "group search";
    const seen = new Set<string>();
    const names = new Set<string>();
    const pending = [filterText(filter, user.dn, user.name)];
    if (user.primaryGroupSid !== null) pending.push(`(objectSid=${user.primaryGroupSid})`);
    while (pending.length > 0) {
      const search = {
        filter: parseFilter(`(|${pending.splice(0, MEMBERS_PER_SEARCH).map(inParentheses).join("")})`),
        attributes: [attribute],
      };
      const { searchEntries } = await this.#client
        .search(baseDn, { ...search, paged: { pageSize: PAGE_SIZE } })
        .catch((failure) => {
          if (!(failure instanceof SizeLimitExceededError)) throw failure;
          // OpenLDAP stops at 500 entries by default. The library returns those only for a search with its own limit.
          names.add(UNKNOWN_GROUPS);
          return this.#client.search(baseDn, { ...search, sizeLimit: GROUPS_MAX });
        });
      for (const entry of searchEntries.filter(({ dn }) => !seen.has(dn))) {
        if (seen.add(entry.dn).size > GROUPS_MAX) return [...names.add(UNKNOWN_GROUPS)].sort();
        const own = valuesOf(entry, attribute).map((name) => GROUP_PREFIX + name);
        for (const name of own.length > 0 ? own : [UNKNOWN_GROUPS]) names.add(name);
        pending.push(filterText(filter, entry.dn, user.name));
      }
    }
    return [...names].sort();
  }

  /** Throws unless the search account sees an entry with the attribute under the base. */
  async probe(kind: "users" | "groups"): Promise<void> {
    const { baseDn, attribute } = this.#parts.settings[kind];
    this.#step = kind === "users" ? "user search" : "group search";
    const options = { filter: `(${attribute}=*)`, attributes: [attribute], sizeLimit: 1 };
    const { searchEntries } = await this.#client.search(baseDn, options);
    if (searchEntries.length === 0) throw new Error(`no entry under ${baseDn} has a readable attribute ${attribute}`);
  }

  async #open(): Promise<void> {
    const { settings, readCa } = this.#parts;
    const { protocol, hostname, port } = new URL(this.#url);
    const host = hostname.replace(/^\[|\]$/g, "");
    const isLdaps = protocol === "ldaps:";
    const tls = (): ConnectionOptions => {
      this.#step = "TLS";
      return { host, ca: readCa(), rejectUnauthorized: true, ...(isIP(host) === 0 && { servername: host }) };
    };
    let socket = await this.#connected(tcpConnect(Number(port || (isLdaps ? 636 : 389)), host), "connect");
    socket.setNoDelay(true);
    if (isLdaps) socket = await this.#connected(tlsConnect({ ...tls(), socket }), "secureConnect");
    // The library reconnects by itself, and would then send a password without StartTLS. It gets one socket only.
    const unused = [socket];
    const createConnection = (): Socket => {
      const only = unused.pop();
      if (only === undefined || only.destroyed) throw new Error("the server closed the connection");
      return only;
    };
    this.#client = new Client({ url: `ldap://${hostname}`, createConnection });
    if (!isLdaps && settings.usesStartTls) await this.#client.startTLS(tls());
    await this.#bindSearchAccount();
  }

  #connected(socket: Socket, event: "connect" | "secureConnect"): Promise<Socket> {
    this.#sockets.push(socket);
    return new Promise((resolve, reject) => {
      socket.on("error", reject).once(event, () => resolve(socket));
      socket.once("close", () => reject(new Error("the server closed the connection")));
      if (this.#isClosed) socket.destroy();
    });
  }

  #bindSearchAccount(): Promise<void> {
    const { bindDn, bindPassword } = this.#parts.settings;
    this.#step = "search account";
    return this.#client.bind(bindDn, bindPassword);
  }

  #close(): void {
    this.#isClosed = true;
    this.#client?.unbind().catch(() => {});
    for (const socket of this.#sockets.toReversed()) socket.destroy();
  }
}

const inParentheses = (filter: string): string => (filter.startsWith("(") ? filter : `(${filter})`);

/** A server spells the attribute's name in its own way. */
function valuesOf(entry: Entry, attribute: string): string[] {
  const found = Object.entries(entry).filter(([name]) => name.toLowerCase() === attribute.toLowerCase());
  return found.flatMap(([, values]) => [values].flat()).filter((value) => typeof value === "string");
}

/** The user's SID, with `primaryGroupID` in place of its last part. */
function primaryGroupOf(entry: Entry): string | null {
  const [id = ""] = valuesOf(entry, "primaryGroupID");
  const sid = entry.objectSid;
  if (!/^\d+$/.test(id) || !Buffer.isBuffer(sid) || sid.length < 12 || sid.length % 4 !== 0) return null;
  const domain = Array.from({ length: (sid.length - 12) / 4 }, (_, index) => sid.readUInt32LE(8 + 4 * index));
  return ["S", sid[0], sid.readUIntBE(2, 6), ...domain, id].join("-");
}

function reasonOf(failure: unknown): string {
  const text = messageOf(failure)
    .replace(/[\s\p{Cc}]+/gu, " ")
    .trim();
  if (!(failure instanceof ResultCodeError)) return text;
  const detail = text.replace(/ ?Code: 0x\w+$/, "");
  return `${resultNames[failure.code] ?? "rejected"} (LDAP result ${failure.code}${detail && `: ${detail}`})`;
}
