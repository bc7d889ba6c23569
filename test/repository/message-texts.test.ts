import { expect, test } from 'vitest';
import { readCode, sourceFiles } from './source-tree.ts';

const message = String.raw`(?:\b(?:message|reason|cause|finding|warning|problem|obstacle|refusal)|messageOf\(\w+\))\??`;
/** A search for words in a text, or a regular expression that is applied to a message. */
const readsMessage = new RegExp(
  [
    String.raw`\.(?:includes|startsWith|endsWith)\(['\x60] ?[a-zA-Z]+ [a-z]+`,
    String.raw`[mM]essage\??\.(?:includes|startsWith|endsWith|match|matchAll)\(`,
    String.raw`/[a-z]*\.(?:test|exec)\((?:[\w?]+\.)*${message}[ )]`,
  ].join('|'),
);

/** Files, and directories with a final slash, that may read messages, by the reason. Paths are relative to `packages`. */
const exceptions: Readonly<Record<string, readonly string[]>> = {
  'The texts are those of other programs or of Node.js.': [
    'node-agent/src/copy-data/copy-inventory.ts',
    'node-agent/src/engine/',
    'node-agent/src/host/host-commands.ts',
    'node-agent/src/ingress/ingress-proxy.ts',
    'node-agent/src/network/nft-tool.ts',
    'node-agent/src/pool/',
    'node-agent/src/session/connection-log.ts',
    'node-agent/src/volume/capture/early-clone.ts',
    'fork/src/plan/plan-process.ts',
    'restic/src/',
    'store/src/leveldb/disk-failure.ts',
  ],
  'The texts are those of Kubernetes, whose responses have no field for the cause.': [
    'api/src/cel/schema/schema-rules.ts',
    'cli/src/apply/manifest-run.ts',
    'cli/src/plan/plan-request.ts',
    'stack/src/cluster/pod-problem.ts',
    'stack/src/cluster/service-state.ts',
    'stack/src/cluster/stack-objects.ts',
    'controllers/src/deployment/optional-surge.ts',
    'dashboard/src/page/actions/delete-dialog.tsx',
    'dashboard/src/page/model/pod-problem.ts',
    'dashboard/src/page/model/text-problem.ts',
    'fork/src/fork/object-writes.ts',
    'fork/src/plan/unjudged-checks.ts',
  ],
  'The code reads no message, or decides only its wording.': [
    'api/src/meta/v1/condition.ts',
    'control-plane/src/admission/certificate-requests.ts',
    'control-plane/src/backup/backup-storage.ts',
    'dashboard/src/page/editor/workspace.tsx',
    'dashboard/src/page/model/stack-condition.ts',
    'fork/src/model/modelled-pod.ts',
    'simulation/src/',
    'world/src/work-status.ts',
  ],
  'The texts are our own, and still need fields. They choose what is reported, and change no data.': [
    'api/src/health/space-health.ts',
    'api/src/health/wildcard-health.ts',
    'cli/src/stack/host-report.ts',
    'compose/src/convert/traefik-backends.ts',
    'stack/src/planning/address-facts.ts',
    'stack/src/planning/single-file.ts',
    'compose/src/migration/stack-survey.ts',
    'control-plane/src/copies/copy-room.ts',
    'controllers/src/routes/status/ingress-status.ts',
    'controllers/src/routes/status/route-findings.ts',
    'controllers/src/snapshot/snapshot-controller.ts',
    'dashboard/src/page/backups/target-part.tsx',
    'fork/src/comparison/route-changes.ts',
  ],
};

test('no further decision reads an English message: add a field, and parse older texts in migrations', () => {
  const allowed = Object.values(exceptions).flat();
  const offenders = sourceFiles()
    .filter((file) => /^packages\/[^/]+\/src\/.*\.tsx?$/.test(file) && !file.includes('/migrations/'))
    .filter((file) => !allowed.some((path) => file.startsWith(`packages/${path}`)))
    .filter((file) => readsMessage.test(readCode(file)));
  expect(offenders).toEqual([]);
});

test.each([
  ["error.message.includes('quota')", true],
  ["cause.startsWith('with dnsPolicy')", true],
  ['/no \\w+/i.test(error.message)', true],
  ["path.startsWith('spec.')", false],
  ['before.message === message', false],
])('the check judges %s', (code, isFound) => {
  expect(readsMessage.test(code)).toBe(isFound);
});
