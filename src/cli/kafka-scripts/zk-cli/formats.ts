/** The text forms of a Stat and of ACLs, as ZooKeeper's CLI prints and reads them. */
import { type Acl, permissions, type Stat } from "../../../services/zookeeper/protocol/messages.ts";
import { CommandFailed } from "../../frame/tool.ts";

const { CREATE, DELETE, READ, WRITE, ADMIN } = permissions;
const permissionLetters = new Map<string, number>(
  Object.entries({ c: CREATE, d: DELETE, r: READ, w: WRITE, a: ADMIN }),
);

const hex = (value: number | bigint): string => `0x${BigInt.asUintN(64, BigInt(value)).toString(16)}`;

/** As java.util.Date prints it: "Fri Dec 25 23:14:17 UTC 2026". */
function dateText(ms: number): string {
  const date = new Date(ms);
  const zone = new Intl.DateTimeFormat("en-US", { timeZoneName: "short" }).formatToParts(date).at(-1)?.value;
  return `${date.toDateString().slice(0, 10)} ${date.toTimeString().slice(0, 8)} ${zone} ${date.getFullYear()}`;
}

export function statText(stat: Stat): string {
  const lines = {
    cZxid: hex(stat.czxid),
    ctime: dateText(stat.ctime),
    mZxid: hex(stat.mzxid),
    mtime: dateText(stat.mtime),
    pZxid: hex(stat.pzxid),
    cversion: stat.cversion,
    dataVersion: stat.version,
    aclVersion: stat.aversion,
    ephemeralOwner: hex(stat.ephemeralOwner),
    dataLength: stat.dataLength,
    numChildren: stat.numChildren,
  };
  return Object.entries(lines)
    .map(([name, value]) => `${name} = ${value}`)
    .join("\n");
}

export function aclText({ scheme, id, perms }: Acl): string {
  const letters = [...permissionLetters].filter(([, bit]) => (perms & bit) !== 0).map(([letter]) => letter);
  return `'${scheme},'${id}\n: ${letters.join("")}`;
}

/** "scheme:id:perms,…". ZooKeeper's CLI skips what it cannot read, and so may set another ACL than was meant. */
export function parseAcls(text: string): Acl[] {
  return text.split(",").map((entry) => {
    const [, scheme, id = "", letters = ""] = /^([^:]*):(.*):([^:]*)$/.exec(entry) ?? [];
    if (scheme === undefined) throw new CommandFailed(`${entry} does not have the form scheme:id:perm`);
    let perms = 0;
    for (const letter of letters) {
      const bit = permissionLetters.get(letter);
      if (bit === undefined) throw new CommandFailed(`Unknown perm type: ${letter}`);
      perms |= bit;
    }
    return { scheme, id, perms };
  });
}
