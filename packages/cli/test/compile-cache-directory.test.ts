import { chmodSync, existsSync, mkdirSync, realpathSync, statSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type TemporaryDirectory, temporaryDirectory } from '@berth/testing';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { compileCacheDirectory } from '../src/compile-cache-directory.ts';

let directory: TemporaryDirectory;
const at = (path: string): string => join(realpathSync(directory.path), path);
/** Not even root can create a directory below a file. */
const forReadOnlyInstallation = (caches: string) =>
  compileCacheDirectory(at('file/cache'), { XDG_CACHE_HOME: at(caches) });

function makeDirectory(path: string, mode: number): void {
  mkdirSync(at(path), { recursive: true, mode: 0o700 });
  chmodSync(at(path), mode);
}

beforeEach(async () => {
  directory = await temporaryDirectory('compile-cache');
  writeFileSync(at('file'), '');
});
afterEach(() => directory[Symbol.asyncDispose]());

test('the cache is in the installation if the user can write there', () => {
  expect(compileCacheDirectory(at('own/cache'), { XDG_CACHE_HOME: at('home') })).toBe(at('own/cache'));
  expect(statSync(at('own/cache')).mode & 0o777).toBe(0o700);
});

test("otherwise it is a private directory among the user's caches", () => {
  expect(forReadOnlyInstallation('home')).toBe(at('home/berth/compile-cache'));
  expect(statSync(at('home/berth/compile-cache')).mode & 0o777).toBe(0o700);
});

test.each([0o777, 0o770])('there is no cache below a directory that others can write (%o)', (mode) => {
  makeDirectory('shared', mode);
  makeDirectory('shared/home', 0o700);
  symlinkSync(at('shared/home'), at('link'));
  expect([forReadOnlyInstallation('shared/home'), forReadOnlyInstallation('link')]).toEqual([undefined, undefined]);
  expect(existsSync(at('shared/home/berth'))).toBe(false);
});

test('a sticky directory may contain the cache, but cannot be the cache', () => {
  makeDirectory('sticky', 0o1777);
  expect(forReadOnlyInstallation('sticky')).toBe(at('sticky/berth/compile-cache'));
  chmodSync(at('sticky/berth/compile-cache'), 0o1777);
  expect(forReadOnlyInstallation('sticky')).toBeUndefined();
});
