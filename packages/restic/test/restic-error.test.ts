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
  ['{"message_type":"exit_error","code":1,"message":"Fatal: path \\"a\\" not found"}', /: Fatal: path "a" not found$/],
  ['{"message_type":"exit_error","code":1,"message":"\\u003cdata/0a\\u003e does not exist"}', /is damaged \(<data/],
  ['{"message_type":"error","error":{"message":"open a: denied"},"item":"a"}', /: open a: denied$/],
  ['{"message_type":"exit_error","code":1,"mess', /"mess$/],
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
