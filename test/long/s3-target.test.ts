// Requires: root, restic, rsync, rclone

import { testRemoteTarget } from '../../packages/cli/test/data/remote-target-cases.ts';
import { startS3Server } from '../support/backup/s3-server.ts';

await testRemoteTarget({
  start: startS3Server,
  causes: {
    // rclone reports a full disk as an internal error.
    full: /failed to store a file .*check whether it is full/,
    identity: /the certificate of the target \S+ is not trusted/,
    missing: /the bucket of the target \S+ does not exist/,
  },
});
