import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { FakeWorld } from '@berth/testing';
import { expect, onTestFinished, test } from 'vitest';
import { silentLog } from '../../src/logging/log.ts';
import { DriverRegistry } from '../../src/volume/csi/driver-registry.ts';
import { intercept } from '../support/file-faults.ts';
import { driverName, StorageDriver } from '../support/storage-driver.ts';

test('drivers stay registered while their socket directory is unreadable, and the scan is retried', async () => {
  const kubeletDir = mkdtempSync(join(tmpdir(), 'berth-sockets-'));
  const driver = new StorageDriver();
  onTestFinished(() => {
    driver.stop();
    rmSync(kubeletDir, { recursive: true });
  });
  const world = new FakeWorld();
  let changed = Promise.withResolvers<void>();
  const onChange = () => changed.resolve();
  using registry = new DriverRegistry({ kubeletDir, own: (path) => path, world, log: silentLog, onChange });
  await registry.open();
  await driver.start(kubeletDir);
  await changed.promise;
  changed = Promise.withResolvers();
  {
    const failed = Promise.withResolvers<void>();
    using _fault = intercept('readdir', () => {
      failed.resolve();
      return Promise.reject(Object.assign(new Error('too many open files'), { code: 'EMFILE' }));
    });
    writeFileSync(join(kubeletDir, 'plugins_registry/other'), '');
    await failed.promise;
    await world.advance(0);
    expect(registry.find(driverName)).toBeDefined();
    rmSync(join(kubeletDir, 'plugins_registry', `${driverName}-reg.sock`));
    await world.advance(0);
  }
  await world.advance(1000);
  await changed.promise;
  expect(registry.find(driverName)).toBeUndefined();
});
