// Requires: git

// What a service finds in its directory after each deploy.

import * as fs from 'node:fs';
import { join } from 'node:path';
import { type Pod, podTemplateHash } from '@berth/api';
import { localRestoreSource, restoreTaskOf, savedFileName } from '@berth/api/backup';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { copiedAsBefore } from '../../compose/src/migrations/copied-files.ts';
import { recordRestore, removeExpiredHomes } from '../../node-agent/src/volume/delivery-records.ts';
import { returnFiles } from '../../node-agent/src/volume/file-delivery.ts';
import { copiedServices } from '../../stack/src/copies/copy-workloads.ts';
import { measure } from '../src/stack/directory-copies.ts';
import {
  commit,
  configOf,
  contentsOf,
  deploy,
  fileOf,
  forgetFileLists,
  git,
  keepServing,
  onServer,
  openCheckouts,
  removeCheckouts,
  root,
  served,
  start,
  tools,
  write,
} from './project-checkouts.ts';

beforeEach(openCheckouts);
afterEach(removeCheckouts);

describe('a deploy from a clone', () => {
  test('asks nothing and restarts nothing if the files are the same', async () => {
    await onServer();
    write('server', { 'conf/a': 'own' });
    write('laptop', { 'conf/dev.db': 'x' });
    expect(await deploy('laptop')).toMatchObject({ asks: false, restarts: false, findings: [] });
    expect(served()).toEqual({ a: 'own', b: '1' });
  });

  test('delivers changed, new and removed files, and a rollback returns them', async () => {
    const first = await onServer();
    write('server', { 'conf/upload': 'own' });
    commit('laptop', { 'conf/a': '2', 'conf/b': null, 'conf/sub/run': '#!', 'conf/constructor': '' });
    const second = await deploy('laptop');
    const files = { a: '2', 'sub/run': '#!', constructor: '', upload: 'own' };
    expect([second.findings, second.restarts, served()]).toEqual([[], true, files]);
    expect(fs.statSync(join(root, 'server/conf/sub/run')).mode & 0o777).toBe(0o755);
    commit('laptop', { 'conf/a': '3', 'conf/sub': null });
    commit('laptop', { 'conf/sub': 'file' });
    await deploy('laptop');
    expect(served()).toEqual({ a: '3', sub: 'file', constructor: '', upload: 'own' });
    await start(second.stack);
    expect(served()).toEqual(files);
    await start(first.stack);
    expect(served()).toEqual({ a: '1', b: '1', upload: 'own' });
  });

  test('stops at a file that the service has changed too, and keeps that version once it is accepted', async () => {
    await onServer();
    write('server', { 'conf/a': 'own', 'conf/b': 'own' });
    commit('laptop', { 'conf/a': '2' });
    expect((await deploy('laptop')).findings).toEqual(['changed-file:conf/a']);
    const { stack } = await deploy('laptop', { accepts: true, starts: false });
    write('server', { 'conf/a': 'own, at its stop' });
    await start(stack);
    expect([served(), Object.values(contentsOf('agent/project-files/shop_n1/kept'))]).toEqual([
      { a: '2', b: 'own' },
      ['own, at its stop'],
    ]);
  });

  test("neither a new pod, another node nor a rollback overwrites the service's later change", async () => {
    const first = await onServer();
    commit('laptop', { 'conf/a': '2' });
    const { stack } = await deploy('laptop');
    write('server', { 'conf/a': 'own' });
    await start(stack);
    write('agent', { 'project-files': null });
    await start(stack);
    await start(first.stack);
    expect(served()).toEqual({ a: 'own', b: '1' });
  });

  test('is not undone by a service that still has the earlier template', async () => {
    const first = await onServer({ 'compose.yaml': fileOf('./conf:/c', './conf:/c') });
    commit('laptop', { 'conf/a': '2' });
    await start((await deploy('laptop', { starts: false })).stack, 's0');
    await start(first.stack, 's1');
    expect(served()).toEqual({ a: '2', b: '1' });
  });

  test('reaches a reader that starts first, but not from a namespace that may only read', async () => {
    await onServer({ 'compose.yaml': fileOf('./conf:/c', './conf/a:/a:ro') });
    commit('laptop', { 'conf/a': '2' });
    const { stack } = await deploy('laptop', { starts: false });
    await start(stack, 's1', 'copy');
    expect(served()['a']).toBe('1');
    await start(stack, 's1');
    expect(served()['a']).toBe('2');
  });

  test('delivers a new text that is not committed, never removes it, and leaves out databases', async () => {
    await onServer();
    write('laptop', { 'conf/new': 'x', 'conf/pg/PG_VERSION': '17', 'conf/pg/base/1': 'x' });
    write('laptop', { 'conf/app': 'SQLite format 3\0', 'conf/app-wal': 'x' });
    await deploy('laptop');
    write('laptop', { 'conf/new': null });
    expect((await deploy('laptop')).restarts).toBe(false);
    expect(served()).toEqual({ a: '1', b: '1', new: 'x' });
  });

  test('stops at a read-only path that stays on the node, and its remedy works', async () => {
    await onServer({ 'compose.yaml': fileOf('$PWD/conf:/c:ro') });
    commit('laptop', { 'conf/a': '2' });
    expect((await deploy('laptop')).findings).toEqual(['changed-file:conf']);
    commit('laptop', { 'compose.yaml': fileOf('./conf:/c:ro') });
    const { findings, stack } = await deploy('laptop');
    expect([findings, JSON.stringify(stack.shared)]).toEqual([
      ['file-danger:node-files:conf'],
      expect.stringContaining(btoa('2')),
    ]);
  });

  test('does not remove a file that Git now ignores', async () => {
    await onServer();
    commit('laptop', { 'conf/b': null, '.gitignore': 'b' });
    await deploy('laptop');
    expect(served()).toEqual({ a: '1', b: '1' });
  });

  test('follows no link out of the directory', async () => {
    await onServer();
    write('outside', { x: 'secret' });
    fs.symlinkSync(join(root, 'outside'), join(root, 'server/conf/sub'));
    commit('laptop', { 'conf/sub/x': '2' });
    expect((await deploy('laptop', { accepts: true })).errors).toContain('conf/sub/x cannot be deployed');
    expect(contentsOf('outside')).toEqual({ x: 'secret' });
  });

  test('without a base, replaces a committed version, and keeps a file that only the service has changed', async () => {
    await onServer({ 'conf/c': '1' });
    forgetFileLists();
    write('agent', { 'project-files': null });
    write('server', { 'conf/b': 'own', 'conf/c': 'own' });
    commit('laptop', { 'conf/a': '2', 'conf/c': '2' });
    expect((await deploy('laptop', { accepts: true })).findings).toEqual(['changed-file:conf/c']);
    expect(served()).toEqual({ a: '2', b: 'own', c: '2' });
  });
});

test('without Git, a store that both sides write is data, and other files are delivered', async () => {
  write('server', { 'compose.yaml': fileOf('./conf:/c'), 'conf/a': '1', 'conf/store/1': '\0own' });
  write('laptop', { 'compose.yaml': fileOf('./conf:/c'), 'conf/a': '1', 'conf/store/1': '\0dev', 'conf/store/2': '' });
  await deploy('server');
  await deploy('laptop');
  write('laptop', { 'conf/a': '2' });
  expect((await deploy('laptop')).findings).toEqual([]);
  expect(served()).toEqual({ a: '2', 'store/1': '\0own' });
});

describe('a deploy of the mounted checkout', () => {
  test('restarts a service for a commit, but not for what it has written', async () => {
    await onServer();
    write('server', { 'conf/a': 'own', 'conf/upload': 'own' });
    expect((await deploy('server')).restarts).toBe(false);
    write('server', { 'conf/b': '2' });
    git('server', 'commit', '-qm', 'change', 'conf/b');
    expect(await deploy('server')).toMatchObject({ restarts: true, asks: false });
    expect(served()).toEqual({ a: 'own', b: '2', upload: 'own' });
  });

  test.each(['./conf/a:/a', './conf/a:/a:ro'])('restarts a service whose file %s was replaced', async (mount) => {
    await onServer({ 'compose.yaml': fileOf(mount) });
    expect((await deploy('server')).restarts).toBe(false);
    write('server', { next: '2' });
    fs.renameSync(join(root, 'server/next'), join(root, 'server/conf/a'));
    expect((await deploy('server')).restarts).toBe(true);
  });

  test('keeps the files that a clone has delivered', async () => {
    await onServer();
    commit('laptop', { 'conf/a': '2', 'conf/new': '2' });
    await deploy('laptop');
    expect([(await deploy('server')).restarts, served()]).toEqual([false, { a: '2', b: '1', new: '2' }]);
  });
});

test('a claim of 0.6.0 gets only the files that have changed since it was filled', () => {
  write('laptop', { a: '1', b: '1' });
  const digest = (name: string) => podTemplateHash([[name, 1, '6b86b273ff34fce1']]);
  const record = JSON.stringify({ sampleBytes: 2 ** 26, files: { a: `1:${digest('a')}`, b: `1:${digest('b')}` } });
  write('laptop', { b: '2', c: '1' });
  const claim = { metadata: { annotations: { 'berth.dev/copied-files': record } } };
  const isAsCopied = copiedAsBefore(claim as never, () => measure(join(root, 'laptop')));
  expect(['a', 'b', 'c'].map(isAsCopied)).toEqual([true, false, false]);
});

test("a rehearsal gets a changed single file of the node, and production's stays", async () => {
  await onServer({ 'compose.yaml': fileOf('./conf/a:/a') });
  commit('laptop', { 'conf/a': '2' });
  const { stack } = await deploy('laptop', { starts: false });
  write('agent/volumes/claim', { [savedFileName]: '1' });
  // Like the mount of the pod, this link keeps the inode.
  fs.linkSync(join(root, 'agent/volumes/claim', savedFileName), join(root, 'mounted'));
  const workloads = stack.services.map(({ workload }) => ({ workload, role: 'serves' }));
  const directories = new Map([[join(root, 'server/conf/a'), 'claim']]);
  const services = copiedServices({ workloads } as never, { namespace: 'copy', directories });
  await start({ ...stack, services } as never, 's0', 'copy', 'n2');
  expect([fs.readFileSync(join(root, 'mounted'), 'utf8'), served()['a']]).toEqual(['2', '1']);
});

test.each(['server', 'laptop'])('a replica from the %s gets its files back when a failed update ends', async (from) => {
  const first = await onServer();
  commit('laptop', { 'conf/b': '2' });
  const serving = from === 'server' ? first : await deploy('laptop');
  const before = served();
  commit('laptop', { 'conf/a': 'bad', 'conf/new': 'bad' });
  const failed = await deploy('laptop');
  const [old = expect.unreachable(), next = expect.unreachable()] = [...serving.started, ...failed.started];
  const running = (pod: Pod) => ({ pod, status: { containerStatuses: [{ name: 's0', state: { running: {} } }] } });
  const follow = (...pods: object[]) =>
    returnFiles({ ...tools(), config: configOf(serving.stack.shared) }, pods as never);
  await follow({ pod: next, status: {} }, running(old));
  expect(served()['a']).toBe('bad');
  await follow(running({ ...old, metadata: { ...old.metadata, ownerReferences: [] } }));
  expect(served()['a']).toBe('bad');
  await follow(running({ ...next, metadata: { ...next.metadata, deletionTimestamp: 'now' } }), running(old));
  expect(served()).toEqual(before);
});

describe('after a migration has written new files, and the release has failed', () => {
  const running = (pod: Pod) => ({ pod, status: { containerStatuses: [{ name: 's0', state: { running: {} } }] } });

  async function migrated() {
    const file = `${fileOf('./conf:/c')}\n  migrate: {image: a, restart: "no", volumes: ["./conf:/c"]}`;
    await onServer({ 'compose.yaml': file });
    commit('laptop', { 'conf/b': '2' });
    const serving = await deploy('laptop');
    commit('laptop', { 'conf/a': 'bad', 'conf/new': 'bad' });
    const { stack } = await deploy('laptop', { starts: false });
    keepServing(serving.stack);
    const [[web = expect.unreachable()], [job = expect.unreachable()]] = [
      serving.started,
      await start(stack, 'migrate'),
    ];
    const follow = (...others: object[]) =>
      returnFiles({ ...tools(), config: configOf(serving.stack.shared) }, [running(web), ...others] as never);
    const removeJob = () => fs.rmSync(tools().directories.podOnDisk(job.metadata.uid ?? ''), { recursive: true });
    return { serving: serving.stack, stack, job, follow, removeJob };
  }
  const [before, bad] = [
    { a: '1', b: '2' },
    { a: 'bad', b: '2', new: 'bad' },
  ];

  test('the running replica gets its files back when the migration fails, and a retry delivers them again', async () => {
    const { follow, job, stack } = await migrated();
    for (const phase of ['Running', 'Succeeded']) await follow({ pod: job, status: { phase } });
    // An agent that has just started may not know the pod yet.
    await follow();
    expect(served()).toEqual(bad);
    await follow({ pod: job, status: { phase: 'Failed' } });
    expect(served()).toEqual(before);
    await start(stack, 'migrate');
    expect(served()).toEqual(bad);
  });

  test.each(['runs', 'starts'])('a replica that %s gets them back when the pod is removed', async (state) => {
    const { follow, removeJob, serving } = await migrated();
    removeJob();
    await (state === 'runs' ? follow() : start(serving, 's0'));
    expect(served()).toEqual(before);
  });

  test('the next deploy takes the returned files for no change of the service', async () => {
    const { follow, job } = await migrated();
    await follow({ pod: job, status: { phase: 'Failed' } });
    // As in a shallow clone, Git does not know the returned version.
    git('laptop', 'checkout', '-q', '--orphan', 'only');
    commit('laptop', { 'conf/a': 'good' });
    expect([(await deploy('laptop')).findings, served()]).toEqual([[], { a: 'good', b: '2', new: 'bad' }]);
  });
});

describe('after its data is replaced, a service', () => {
  /** As on a node, the directory itself stays. */
  async function restore(files: Readonly<Record<string, string>>, { isRefill = false } = {}) {
    const [path, previous] = [join(root, 'server/conf'), join(root, 'server/conf.before-restore')];
    fs.mkdirSync(previous);
    for (const name of fs.readdirSync(path)) fs.renameSync(join(path, name), join(previous, name));
    write('server/conf', files);
    const source = localRestoreSource({ kind: 'snapshot', name: 'a', isCopy: isRefill }, { id: 'r1', replaces: 'c' });
    const { task } =
      restoreTaskOf(
        { metadata: { namespace: 'shop' }, spec: { claims: [{ name: 'pin', source }] } } as never,
        { name: 'pin', directory: 'd', step: 'Committing' } as never,
      ) ?? expect.unreachable();
    const commit = () => recordRestore(tools().directories, task as never, [{ path, previous }]);
    await commit();
    return commit;
  }

  test('gets the files of its release, and the changes that it had made itself', async () => {
    await onServer({ 'conf/c': '1' });
    commit('laptop', { 'conf/a': '2', 'conf/c': null, 'conf/new': '2' });
    await deploy('laptop');
    commit('laptop', { 'conf/b': '3' });
    const { stack } = await deploy('laptop');
    await restore({ a: '1', b: 'own', c: '1', upload: 'own' });
    await start(stack);
    expect(served()).toEqual({ a: '2', b: 'own', new: '2', upload: 'own' });
  });

  test.each(['server', 'laptop'])('gets all its files once after a refill, if deployed from the %s', async (from) => {
    await onServer();
    commit(from, { 'conf/a': 'staging', 'conf/sub/new': 'staging' });
    const { stack } = await deploy(from);
    const repeat = await restore({ a: 'production', b: '1', upload: 'production' }, { isRefill: true });
    await start(stack);
    expect(served()).toEqual({ a: 'staging', b: '1', 'sub/new': 'staging', upload: 'production' });
    write('server', { 'conf/a': 'own' });
    await repeat();
    await start(stack);
    expect(served()['a']).toBe('own');
  });
});

describe('the files of a deleted namespace', () => {
  const homes = () => fs.readdirSync(join(root, 'agent/project-files'));
  const expire = (nowMs: number, ...uids: string[]) =>
    removeExpiredHomes(tools().directories, { namespaces: new Set(uids), nowMs, retentionMs: 100 });

  test('stay as long as a deleted volume, and those of a copy go at once', async () => {
    await onServer();
    write('server', { 'conf/a': 'own' });
    commit('laptop', { 'conf/a': '2' });
    await start((await deploy('laptop', { accepts: true })).stack, 's0', 'copy', 'n2');
    await expire(0, 'n1', 'n2');
    expect(homes()).toEqual(['copy_n2_copy', 'shop_n1']);
    await expire(1_000);
    await expire(1_050, 'n1');
    await expire(2_000);
    await expire(2_099);
    expect([homes(), Object.values(contentsOf('agent/project-files/shop_n1/kept'))]).toEqual([['shop_n1'], ['own']]);
    await expire(2_100);
    expect(homes()).toEqual([]);
  });

  test('do not affect a later namespace with its name', async () => {
    const first = await onServer();
    commit('laptop', { 'conf/a': '2' });
    await deploy('laptop');
    await start(first.stack, 's0', 'shop', 'n2');
    expect(served()).toEqual({ a: '2', b: '1' });
  });
});
