import type { GuardGroup } from './guard-list.ts';

/** The code that decides whether data is saved, and whether a second server may write it. */
export const dataGuards: readonly GuardGroup[] = [
  {
    name: 'mounts that a backup covers',
    code: { 'api/src/restore/backup-coverage.ts': {}, 'api/src/volume/disposable-data.ts': {} },
    tests: ['api/test/backup-coverage.test.ts', 'api/test/workload-coverage.test.ts'],
  },
  {
    name: 'mounts that a release saves',
    code: { 'stack/src/releases/stack-data.ts': { only: ['plannedClaims', 'dataMounts', 'hasVolume'] } },
    tests: ['stack/test/stack-data.test.ts'],
  },
  {
    name: 'project files that replace those of a service',
    code: { 'compose/src/convert/file-comparison.ts': {}, 'node-agent/src/volume/delivery-rules.ts': {} },
    tests: ['compose/test/file-comparison.test.ts', 'node-agent/test/volume/delivery-rules.test.ts'],
  },
  {
    name: 'verdict on the data of a rehearsal',
    code: { 'stack/src/copies/data-verdicts.ts': {}, 'stack/src/copies/report-words.ts': { only: ['acceptingNames'] } },
    tests: ['stack/test/data-verdicts.test.ts'],
  },
  {
    name: 'rows that a release has lost',
    code: {
      'node-agent/src/copy-data/rows/catalog.ts': {},
      'node-agent/src/copy-data/rows/row-differences.ts': {},
      'node-agent/src/copy-data/rows/row-store.ts': {},
      'node-agent/src/copy-data/rows/value-changes.ts': {},
    },
    tests: ['node-agent/test/copy-data/row-store.test.ts'],
  },
  {
    name: 'files that a release has lost',
    code: { 'node-agent/src/copy-data/files/file-store.ts': {} },
    tests: ['node-agent/test/copy-data/file-store.test.ts'],
  },
  {
    name: 'data without a backup',
    code: {
      'api/src/health/missing-backups.ts': { except: ['actionOf', 'more', 'age', 'cause'] },
      'api/src/volume/safe-backups.ts': {},
    },
    tests: ['api/test/missing-backups.test.ts'],
  },
  {
    name: 'backups that a claim records',
    code: { 'control-plane/src/backup/claim-records.ts': { except: ['inconsistency'] } },
    tests: ['control-plane/test/guards/claim-records.test.ts'],
  },
  {
    name: 'requests that withdraw a release',
    code: { 'stack/src/traffic/traffic-verdict.ts': {}, 'stack/src/traffic/outside-faults.ts': {} },
    tests: ['stack/test/traffic-verdict.test.ts', 'stack/test/outside-faults.test.ts'],
  },
  {
    name: 'stated losses',
    code: { 'api/src/text/write-loss.ts': {} },
    tests: ['api/test/write-loss.test.ts'],
  },
  {
    name: 'services on the files of a database',
    code: {
      'api/src/databases/shared-mounts.ts': {},
      'compose/src/convert/shared-databases.ts': {},
      'compose/src/convert/database-services.ts': {},
    },
    tests: ['api/test/shared-mounts.test.ts', 'compose/test/shared-databases.test.ts'],
  },
  {
    name: 'second instances of databases',
    code: { 'node-agent/src/pod-plan/second-instance.ts': { only: ['areTwins', 'shareFiles', 'isGuest'] } },
    tests: [
      'node-agent/test/pod-plan/second-instance.test.ts',
      'node-agent/test/pod/database-guard.test.ts',
      'node-agent/test/pod/data-directories.test.ts',
    ],
  },
  {
    name: 'data that a moment gets',
    code: { 'api/src/archive/part-moments.ts': {}, 'stack/src/records/release-at.ts': {} },
    tests: ['api/test/part-moments.test.ts', 'stack/test/release-at.test.ts'],
  },
  {
    name: 'log that continues a backup, and log that expires',
    code: {
      'api/src/archive/stored-log.ts': { only: ['latestBatches', 'storedRecovery', 'expiredLog'] },
      'api/src/wal/log-histories.ts': { only: ['piecesAfter'] },
      'control-plane/src/backup/log-choice.ts': {},
    },
    tests: ['api/test/stored-log.test.ts', 'control-plane/test/guards/log-choice.test.ts'],
  },
  {
    name: 'histories of the log, and what a node keeps and uploads of them',
    code: {
      'node-agent/src/archive/archive-retention.ts': {},
      'node-agent/src/archive/history-rules.ts': {},
      'node-agent/src/archive/log-uploads.ts': {
        only: ['uploadOf', 'pendingBatches', 'storedBase', 'pendingBase', 'uploadState', 'withBatch'],
      },
      'node-agent/src/archive/part-record.ts': {},
    },
    tests: ['node-agent/test/archive/archive-rules.test.ts'],
  },
  {
    name: 'commands that start a server',
    code: { 'api/src/databases/server-commands.ts': {} },
    tests: ['api/test/server-commands.test.ts'],
  },
];
