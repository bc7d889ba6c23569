// Requires: root, restic, rsync, ssh, sshd

import { startSftpServer } from '../../../../test/support/backup/sftp-server.ts';
import { testRemoteTarget } from './remote-target-cases.ts';

await testRemoteTarget({
  start: (root) => startSftpServer(root),
  causes: {
    full: /the target \S+ (?:refuses more data, so it probably )?is full/,
    identity: /the host key of the target \S+ has changed/,
    missing: /bucket\/cluster has no repository/,
  },
});
