// Requires: root, docker, busybox, ip, nft, iptables, conntrack, haproxy, kubectl, openssl
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { adminCredentials, keepAliveClient, serverUrls } from '../system/support/api-client.ts';
import { suiteWithCluster } from '../system/support/cluster-suite.ts';
import type { CommandResult } from '../system/support/command.ts';
import { aligned } from '../system/support/measured-times.ts';
import { type Change, dataFile } from './plan-accuracy/change.ts';
import { harmfulChanges } from './plan-accuracy/harmful-changes.ts';
import { harmlessChanges } from './plan-accuracy/harmless-changes.ts';
import { buildShopImages, removeShopImages } from './plan-accuracy/shop-images.ts';
import { Trial, type TrialSetting } from './plan-accuracy/trial.ts';

// Each change is planned with `berth plan` and then made on a real cluster, where requests show whether it does harm.
// BERTH_TEST_CHANGES selects changes by a regular expression.

type Verdict = 'FAIL' | 'WARN' | 'PASS';

/** The changes for which the plan does not give FAIL if they are harmful, or PASS if they are harmless. */
const otherVerdicts: Readonly<Record<string, Verdict>> = {
  // The plan warns of the password, but cannot know whether the user has changed it in the store.
  'the password changes in the Secret but not in the store': 'WARN',
  // Only running the program shows these. The warnings are those of every restart of a single replica.
  'a release has a bug': 'PASS',
  'the store gets too little memory': 'WARN',
  'a readiness probe gets the wrong path': 'WARN',
  // Harmless, but a single replica restarts, so its Service has no endpoint for a moment.
  'the worker gets a new release': 'WARN',
  'the store gets more memory': 'WARN',
  'a service of the stack gets a new release': 'WARN',
};

const batchSize = 10;
const selection = new RegExp(process.env['BERTH_TEST_CHANGES'] ?? '');
const changes = [...harmfulChanges, ...harmlessChanges].filter(({ name }) => selection.test(name));
const plans = new Map<Change, CommandResult>();
const harms = new Map<Change, string | undefined>();
const directory = mkdtempSync(join(tmpdir(), 'berth-plan-accuracy-'));
let setting: TrialSetting;

// Hooks run in reverse order, so the images are removed after the cluster.
afterAll(async () => {
  rmSync(directory, { recursive: true, force: true });
  await removeShopImages();
});

const cluster = suiteWithCluster(async (each) => {
  await buildShopImages(directory);
  await each.dev('up', '--dcs', '2', '--nodes', '1', '--servers', '1', '--port', '0');
  await each.kubectl.feed(dataFile('edge.yaml'), 'apply');
  const api = keepAliveClient((await serverUrls(each))[0] ?? '', await adminCredentials(each));
  setting = { cluster: each, api, directory, address: (await each.host('node-1')).address };
});

afterAll(() => {
  setting?.api[Symbol.dispose]();
  const verdicts = ['FAIL', 'WARN', 'PASS'];
  const counts = (group: readonly Change[]) => {
    const found = [...plans].filter(([change]) => group.includes(change)).map(([, plan]) => verdictOf(plan));
    return verdicts.map((verdict) => String(found.filter((each) => each === verdict).length));
  };
  const rows = [
    ['changes', ...verdicts],
    ['harmful', ...counts(harmfulChanges)],
    ['harmless', ...counts(harmlessChanges)],
  ];
  process.stdout.write(`\n${aligned(rows)}\n`);
});

/** A command that fails without a failed check has no verdict. */
function verdictOf({ code, stdout }: CommandResult): Verdict | undefined {
  if (code === 1 && /\bFAIL\b/.test(stdout)) return 'FAIL';
  if (code !== 0) return undefined;
  return /\bWARN\b/.test(stdout) ? 'WARN' : 'PASS';
}

/** No change is made until all are planned, so that each plan sees a healthy cluster. */
async function runTogether(trials: readonly Trial[]): Promise<void> {
  await Promise.all(trials.map((trial) => trial.deploy()));
  for (const trial of trials) plans.set(trial.change, await trial.plan());
  await Promise.all(trials.map(async (trial) => harms.set(trial.change, await trial.carryOut())));
  const remaining = trials.filter(({ change }) => change.losesZone && harms.get(change) === undefined);
  if (remaining.length === 0) return;
  await cluster.dev('kill', 'dc-2');
  try {
    await cluster.kubectl.run('wait', '--for=condition=Ready=Unknown', 'node/node-2', '--timeout=60s');
    await Promise.all(remaining.map(async (trial) => harms.set(trial.change, await trial.observe('without dc-2'))));
  } finally {
    await cluster.dev('start', 'dc-2');
    await cluster.kubectl.run('wait', '--for=condition=Ready', 'node/node-2', '--timeout=60s');
  }
}

// The changes that need the loss of a zone share the last batch.
const ordered = changes.toSorted((a, b) => Number(a.losesZone ?? false) - Number(b.losesZone ?? false));
for (const [index, batch] of Map.groupBy(ordered, (_, position) => Math.floor(position / batchSize))) {
  describe(`batch ${index + 1}`, () => {
    let trials: readonly Trial[] = [];
    beforeAll(() => {
      trials = batch.map((change) => new Trial(setting, change, `shop-${changes.indexOf(change) + 1}`));
      return runTogether(trials);
    });
    afterAll(() => Promise.all(trials.map((trial) => trial.remove())));

    for (const change of batch) {
      test(change.name, () => {
        const [plan, harm] = [plans.get(change), harms.get(change)];
        const harmful = harmfulChanges.includes(change);
        const verdict = plan && verdictOf(plan);
        process.stdout.write(`${verdict}  ${change.name} (${harm ?? 'no harm'})\n`);
        expect(harm !== undefined, `the real cluster contradicts the label: ${harm ?? 'no harm'}`).toBe(harmful);
        const expected = otherVerdicts[change.name] ?? (harmful ? 'FAIL' : 'PASS');
        expect(verdict, `${plan?.stdout}${plan?.stderr}`).toBe(expected);
      });
    }
  });
}
