// What a process finds in its container.
import { chownSync } from 'node:fs';
import { whether } from '../application.ts';
import { type ComparisonCase, comparisonCase, differs } from '../comparison.ts';

const shmKilobytes = "df -k /dev/shm | awk 'END { print $2 }'";

const runtime = comparisonCase({
  name: 'runtime',
  expected: {
    arguments: '$A $(A) $$',
    dollars_in_environment: '$(A) $2y$05$$x',
    env_file: 'file,a b,a#b,inline,dotenv,',
    leading_zero: differs('values-as-written', '18', '022'),
    injected_variables: 'list:',
    service_account_token: 'no',
    dockerenv: 'yes',
    default_shm_kb: '65536',
    default_nofile: /^\d+$/,
    default_capabilities: '00000000a80425fb',
    seccomp: /^[02]$/,
    pid_1: 'sleep',
    unprivileged_ports_from: '0',
    ping_group_range: '0 2147483647',
    init_is_pid_1: 'yes',
    tty: 'yes',
    shm_size_kb: '131072',
    ulimits: '2000 4000',
    mem_limit: '67108864',
    sysctl: '777',
    capabilities: '0000000000000001 1',
    user_by_name: '1000:1000 groups 1000 2000 3000 /owned /www',
    read_only: 'yes',
    tmpfs_writable: 'yes',
    tmpfs_options: '1000:1000 700',
    tmpfs_noexec: 'yes',
  },
  async life(app) {
    app.write('app.env', 'FROM_FILE=file\nQUOTED="a b"\nHASH=a#b\nBOTH=file\n');
    app.write('.env', 'DOT=dotenv');
    app.compose(`
services:
  redis: {<<: *tiny, expose: ["6379"]}
  plain:
    <<: *tiny
    depends_on: [redis]
    env_file: app.env
    environment: {BOTH: inline, A: one, REF: "$$(A)", BCRYPT: "$$2y$$05$$$$x", DOT: $DOT, UMASK: 022, EMPTY: ""}
    command: [sh, -c, 'printf "%s " "$$@" >/tmp/args; exec sleep 9999', sh, "$$A", "$$(A)", "$$$$"]
  tuned:
    <<: *tiny
    init: true
    tty: true
    stdin_open: true
    command: [sh]
    shm_size: 128m
    ulimits: {nofile: {soft: 2000, hard: 4000}}
    mem_limit: 64m
    sysctls: {net.core.somaxconn: 777}
    cap_drop: [ALL]
    cap_add: [CHOWN]
    security_opt: ["no-new-privileges:true"]
  locked: {<<: *tiny, user: app, group_add: ["3000"], read_only: true, tmpfs: ["/cache:uid=1000,gid=1000,mode=0700"], working_dir: /www}`);
    await app.start();
    await app.ensure('plain', 'pidof sleep');
    await app.probe('plain', {
      arguments: 'cat /tmp/args',
      dollars_in_environment: 'echo "$REF $BCRYPT"',
      env_file: 'echo "$FROM_FILE,$QUOTED,$HASH,$BOTH,$DOT,$(env | grep -qx EMPTY= || echo unset)"',
      leading_zero: 'echo $UMASK',
      injected_variables: "env | grep -oE '^(KUBERNETES|REDIS|BERTH)' | sort -u | xargs echo list:",
      service_account_token: whether('test -e /var/run/secrets/kubernetes.io'),
      dockerenv: whether('test -e /.dockerenv'),
      default_shm_kb: shmKilobytes,
      default_nofile: 'ulimit -n',
      default_capabilities: "awk '/CapEff/ { print $2 }' /proc/1/status",
      seccomp: "awk '/^Seccomp:/ { print $2 }' /proc/1/status",
      pid_1: 'cat /proc/1/comm',
      unprivileged_ports_from: 'cat /proc/sys/net/ipv4/ip_unprivileged_port_start',
      ping_group_range: 'cat /proc/sys/net/ipv4/ping_group_range',
    });
    await app.probe('tuned', {
      init_is_pid_1: whether('test $(cat /proc/1/comm) != sh'),
      tty: whether('ls -l /proc/[0-9]*/fd/0 | grep pts'),
      shm_size_kb: shmKilobytes,
      ulimits: "awk '/open files/ { print $4, $5 }' /proc/1/limits",
      mem_limit: 'cd /sys/fs/cgroup; cat memory.max || cat memory/memory.limit_in_bytes',
      sysctl: 'cat /proc/sys/net/core/somaxconn',
      capabilities: "awk '/CapEff|NoNewPrivs/ { print $2 }' /proc/1/status",
    });
    await app.probe('locked', {
      user_by_name: 'echo $(id -u):$(id -g) groups $(id -G | xargs -n1 | sort -n) $HOME $PWD',
      read_only: whether('! touch /owned/x'),
      tmpfs_writable: whether('touch /cache/x'),
      tmpfs_options: "stat -c '%u:%g %a' /cache",
      tmpfs_noexec: whether("grep ' /cache .*noexec' /proc/mounts"),
    });
  },
});

/** The owners, modes and contents of secrets, configs and new volumes. */
const files = comparisonCase({
  name: 'files',
  expected: {
    secret_owner_and_mode: '1000:1000 600',
    executable_config_runs: 'ran',
    inline_config_writable: differs('versioned-files', 'yes', 'no'),
    secrets_directory_writable: 'yes',
    new_volume_mode: '0:0 755',
    seeded_volume: '1000:1000 750 seed',
    secret_after_edit_and_restart: differs('versioned-files', 'two', 'one'),
    config_after_edit_and_restart: differs('versioned-files', 'two', 'one'),
  },
  async life(app) {
    app.write('key', 'one', 0o600);
    chownSync(app.path('key'), 1000, 1000);
    app.write('site.conf', 'one');
    app.write('start.sh', '#!/bin/sh\necho ran\n', 0o755);
    app.compose(`
services:
  app:
    <<: *tiny
    secrets: [key]
    configs: [site, start, inline]
    volumes: ["fresh:/fresh", "seeded:/seeded"]
secrets: {key: {file: ./key}}
configs: {site: {file: ./site.conf}, start: {file: ./start.sh}, inline: {content: text}}
volumes: {fresh: {}, seeded: {}}`);
    await app.start();
    await app.probe('app', {
      secret_owner_and_mode: "stat -Lc '%u:%g %a' /run/secrets/key",
      executable_config_runs: '/start',
      inline_config_writable: whether('echo more >>/inline'),
      secrets_directory_writable: whether('touch /run/secrets/other'),
      new_volume_mode: "stat -c '%u:%g %a' /fresh",
      seeded_volume: "stat -c '%u:%g %a' /seeded; cat /seeded/file",
    });
    app.write('key', 'two', 0o600);
    app.write('site.conf', 'two');
    await app.restart('app');
    await app.probe('app', {
      secret_after_edit_and_restart: 'cat /run/secrets/key',
      config_after_edit_and_restart: 'cat /site',
    });
  },
});

export const containerCases: readonly ComparisonCase[] = [runtime, files];
