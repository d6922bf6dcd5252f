/** A short check with Apache's tests: a few of each kind, chosen because they do not depend on timing. */

import { expect, test } from "bun:test";
import { expectVerdicts, suiteAvailable } from "./lane.ts";
import { readVerdicts } from "./verdicts.ts";

const SAMPLE = [
  "ApiVersionsRequestTest#testApiVersionsRequestValidationV3",
  "AuthorizerIntegrationTest#shouldInitTransactionsWhenAclSet",
  "AuthorizerIntegrationTest#shouldSendSuccessfullyWhenIdempotentAndHasCorrectACL",
  "AuthorizerIntegrationTest#testAlterShareGroupOffsetsWithoutGroupReadAcl",
  "AuthorizerIntegrationTest#testAuthorizationWithTopicExisting",
  "AuthorizerIntegrationTest#testAuthorizeByResourceTypeDenyTakesPrecedence",
  "AuthorizerIntegrationTest#testCommitWithNoGroupAccess",
  "AuthorizerIntegrationTest#testConsumeWithTopicAndGroupRead",
  "ConsumerGroupHeartbeatRequestTest#testConsumerGroupHeartbeatWithInvalidRegularExpression",
  "ConsumerGroupHeartbeatRequestTest#testMemberIdGeneratedOnServerWhenApiVersionIs0",
  "DelegationTokenRequestsOnPlainTextTest#testDelegationTokenRequests",
  "DeleteTopicsRequestWithDeletionDisabledTest#testDeleteRecordsRequest",
  "DescribeUserScramCredentialsRequestTest#testDescribeNothing",
  "EdgeCaseRequestTest#testMalformedHeaderRequest",
  "EdgeCaseRequestTest#testProduceRequestWithNullClientId",
  "FetchRequestTest#testFetchRequestToNonReplica",
  "FetchRequestTest#testFetchRequestV4WithReadCommitted",
  "ListOffsetsRequestTest#testListOffsetsErrorCodes",
  "OffsetFetchRequestTest#testSingleGroupOffsetFetchWithNewConsumerGroupProtocol",
  "OffsetsForLeaderEpochRequestTest#testOffsetsForLeaderEpochErrorCodes",
  "PlaintextAdminIntegrationTest#testInvalidAlterPartitionReassignments",
  "StreamsGroupHeartbeatRequestTest#testFencedMemberCanRejoinWithEpochZero",
];

test.skipIf(!suiteAvailable())(
  "a sample of Apache's tests passes",
  async () => {
    const passing = readVerdicts().filter(({ kind, variant }) => kind === "passed" && !variant.includes("combined"));
    const chosen = SAMPLE.flatMap((name) => passing.find(({ method }) => method.endsWith(`.${name}`)) ?? []);
    expect(chosen).toHaveLength(SAMPLE.length);
    await expectVerdicts(chosen, 2);
  },
  20 * 60_000,
);
