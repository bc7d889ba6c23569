import { expect, test } from 'vitest';
import { isFinalError, resticError } from '../src/restic-error.ts';

const retry = (file: string, cause: string, delay = '552.3ms'): string =>
  `Load(<${file}/0a1b>, 0, 0) returned error, retrying after ${delay}: ${cause}`;
const summary = '\nFatal: repository contains errors';

test.each([
  [retry('data', 'download cap exceeded') + summary, /^a request to the target .*download cap exceeded/],
  [retry('data', 'The specified key does not exist.') + summary, /is damaged/],
  [`${retry('index', 'timeout')}\nciphertext verification failed`, /is damaged \(ciphertext/],
  ['unable to open config file: The Access Key Id you provided does not exist', /denies access/],
  [retry('config', 'The specified bucket does not exist'), /^the bucket of the target s3:host.bucket does not exist/],
  [
    'Stat: Get "https://host/": x509: certificate signed by unknown authority',
    /certificate .* is not trusted.*--s3-ca/,
  ],
  ['Save(<data/0a>) returned error, retrying after 1s: client.PutObject: Internal Error', /whether it is full/],
  ['Save(<data/0a>) returned error, retrying after 1s: read: connection reset by peer', /connection .* was lost/],
  ['Fatal: config cannot be loaded: unsupported repository version', /install restic 0.14 or newer/],
  ['repository is already locked exclusively by PID 7 on lost by root', /by PID 7 on lost.*unlock --remove-all/],
])('%j is explained by its cause', (output, message) => {
  expect(resticError('s3:host/bucket', output, { isRestore: false }).message).toMatch(message);
});

test.each([
  [retry('config', 'SignatureDoesNotMatch'), true],
  [retry('config', 'connection refused'), false],
  [retry('config', 'connection refused', '17.2s'), true],
  [retry('data', 'connection refused', '17.2s'), false],
])('%j ends the retries: %s', (line, isFinal) => {
  expect(isFinalError(line)).toBe(isFinal);
});
