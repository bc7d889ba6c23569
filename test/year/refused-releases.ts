// Commits that would break the site or lose orders. The pipeline deploys them as usual, and production must not change.

import { isDeepStrictEqual } from 'node:util';
import type { Facts } from './checks.ts';
import { expectRefusal } from './messages.ts';
import type { Result } from './operator.ts';
import type { Settings } from './project-files.ts';
import { release } from './release-events.ts';
import { deployCommand, type Scene } from './scene.ts';

/** Whatever the command has printed, the site must still run the release from before. */
async function expectUnchanged(scene: Scene, before: Facts, result: Result, reason: RegExp): Promise<void> {
  const after = await productionFacts(scene);
  if (!isDeepStrictEqual(after, before))
    throw new Error(
      `${result.command} has changed production from ${JSON.stringify(before)} to ${JSON.stringify(after)}`,
    );
  expectRefusal(result, reason);
}

async function productionFacts({ site }: Scene): Promise<Facts> {
  return { ...(await site.facts()), migration: await site.read('/migration') };
}

async function deployBadCommit(scene: Scene, changes: Partial<Settings>, reason: RegExp): Promise<void> {
  const { operator, project, team } = scene;
  const before = await productionFacts(scene);
  project.edit({ version: scene.nextNumber(), ...changes });
  await team.pipeline.pull();
  await expectUnchanged(scene, before, await operator.attempt(deployCommand(), team.pipeline), reason);
}

export function migrateRealRows(scene: Scene): Promise<void> {
  return deployBadCommit(scene, { bug: 'rows' }, /value too long/);
}

export function emptyTable(scene: Scene): Promise<void> {
  return deployBadCommit(scene, { bug: 'empty' }, /orders of .*: [\d,]+ rows before, [\d,]+ deleted/);
}

export function crashAtStart(scene: Scene): Promise<void> {
  return deployBadCommit(scene, { bug: 'crash' }, /PAYMENT_URL is missing/);
}

export function renameVolume(scene: Scene): Promise<void> {
  return deployBadCommit(scene, { databaseDirectory: './postgres' }, /--accept other-data/);
}

/** The job has a shallow clone of its commit, as a hosted runner makes it. */
export async function runOldJob(scene: Scene): Promise<void> {
  const { operator, project, team } = scene;
  await team.pipeline.shell(
    `rm -rf ../old-job; git clone --quiet --depth 1 file://${project.directory} ../old-job/orders`,
  );
  await release(scene, {}, { member: team.pipeline });
  const before = await productionFacts(scene);
  const result = await operator.attempt(`env --chdir=../old-job/orders ${deployCommand()}`, team.pipeline);
  await expectUnchanged(scene, before, result, /--accept older-commit/);
}
