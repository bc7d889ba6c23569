import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { TestProject } from 'vitest/node';
import { readTimes, timesTable } from './measured-times.ts';
import { removePostgresImage } from './postgres-image.ts';
import { ensureTestImages, removeTestImages } from './test-image.ts';

declare module 'vitest' {
  interface ProvidedContext {
    /** The file to which every test file appends its measured times. */
    readonly timesFile?: string;
  }
}

let directory: string | undefined;

/** Once before all system tests. */
export async function setup(project: TestProject): Promise<void> {
  directory = mkdtempSync(join(tmpdir(), 'berth-system-run-'));
  project.provide('timesFile', join(directory, 'times.jsonl'));
  await ensureTestImages();
}

/** Runs once after all system tests, and prints the measured times. */
export async function teardown(): Promise<void> {
  if (directory === undefined) return;
  const times = readTimes(join(directory, 'times.jsonl'));
  if (times.length > 0) process.stdout.write(`\n${timesTable(times)}\n`);
  rmSync(directory, { recursive: true, force: true });
  await removeTestImages();
  await removePostgresImage();
}
