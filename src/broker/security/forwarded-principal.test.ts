import { expect, test } from "bun:test";
import { Reader } from "../../../protocol/bytes/reader.ts";
import { DefaultPrincipalData } from "../../../protocol/generated/records/principal/default-principal-data.ts";
import { principalBytes, readPrincipal } from "./forwarded-principal.ts";

test.each([[undefined], [["Group:a", "Group:ü"]]])(
  "groups %j arrive, in bytes that Kafka's definition reads",
  (tokenGroups) => {
    const client = { principal: "User:a:b", authMethod: "delegationToken", tokenGroups };
    const bytes = principalBytes(client);
    expect(readPrincipal(bytes)).toEqual(client);
    const from = new Reader(bytes);
    expect(DefaultPrincipalData.read(from, from.int16())).toEqual({
      type: "User",
      name: "a:b",
      tokenAuthenticated: true,
      tokenGroups,
    });
    expect(() => from.int8()).toThrow();
  },
);
