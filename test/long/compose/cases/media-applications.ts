// Stand-ins for what the Compose files of Immich, Paperless-ngx and Nextcloud rely on.
import { once } from 'node:events';
import { existsSync, readFileSync, statSync } from 'node:fs';
import { createServer } from 'node:http';
import { run } from '../../../system/support/command.ts';
import { comesTrue, evaluating, fetching, untilTrue, whether } from '../application.ts';
import { type ComparisonCase, comparisonCase, differs } from '../comparison.ts';
import { answersDatagrams, echoProgram } from './networks.ts';

/** Immich takes its paths from `.env`, extends an empty service, and uses the health checks of its images. */
const immich = comparisonCase({
  name: 'immich',
  expected: {
    dotenv_as_env_file: './library',
    missing_directory_created: '0:0 755',
    upload_reaches_host: 'yes',
    localtime_of_host: 'yes',
    shm_size_in_mb: '131072',
    check_of_image_runs_if_not_disabled: 'yes',
    unnamed_check_of_image_runs: differs('health-checks', 'yes', 'no'),
    dependency_reachable_after_its_restart: 'yes',
  },
  async life(app) {
    await app.image('CHECKED', 'HEALTHCHECK --interval=1s CMD touch /tmp/checked');
    app.write('.env', 'UPLOADS=./library\n');
    app.write('acceleration.yaml', 'services: {cpu: {}}');
    app.compose(`
services:
  server:
    <<: *tiny
    image: $CHECKED
    extends: {file: acceleration.yaml, service: cpu}
    env_file: [.env]
    volumes: ["$UPLOADS:/data", "/etc/localtime:/etc/localtime:ro"]
    healthcheck: {disable: false}
    depends_on: [database]
  database: {<<: *web, image: $CHECKED, shm_size: 128mb}`);
    await app.start();
    await app.probe('server', {
      dotenv_as_env_file: 'echo $UPLOADS',
      missing_directory_created: "stat -c '%u:%g %a' /data",
    });
    await app.ensure('server', 'touch /data/photo');
    app.see('upload_reaches_host', existsSync(app.path('library/photo')));
    const zone = await app.run('server', 'base64 -w0 /etc/localtime');
    app.see('localtime_of_host', zone === readFileSync('/etc/localtime', 'base64'));
    await app.probe('database', { shm_size_in_mb: "df -k /dev/shm | awk 'END { print $2 }'" });
    const isChecked = (service: string) => comesTrue(() => app.succeeds(service, 'test -e /tmp/checked'), 10_000);
    app.see('check_of_image_runs_if_not_disabled', await isChecked('server'));
    app.see('unnamed_check_of_image_runs', await isChecked('database'));
    await app.restart('database');
    app.see('dependency_reachable_after_its_restart', await comesTrue(() => app.reaches('server', 'database')));
  },
});

/** Paperless-ngx starts as root, takes over its directories, and watches one into which the user puts files. */
const paperless = comparisonCase({
  name: 'paperless',
  expected: {
    root_gives_directory_to_user: '1000',
    new_file_on_host_is_noticed: 'yes',
    hard_links_and_programs_in_volume: 'yes',
    standard_output_after_changing_user: 'yes',
    log_has_standard_error: 'yes',
  },
  async life(app) {
    app.write(
      'consume.js',
      `const fs = require('fs');
fs.chownSync('/consume', 1000, 1000);
process.setuid(1000);
fs.watch('/consume', (_, name) => fs.writeFileSync('/out/noticed', name + '\\n'));
console.log('watching');
console.error('a complaint');
fs.writeFileSync('/out/watching', '\\n');`,
    );
    app.compose(`
services:
  webserver:
    <<: *tiny
    command: [node, /consume.js]
    volumes: ["./consume.js:/consume.js:ro", "./consume:/consume", "./out:/out", "media:/media"]
volumes: {media: }`);
    await app.start();
    await untilTrue(() => app.lines('watching').length > 0);
    app.see('root_gives_directory_to_user', statSync(app.path('consume')).uid);
    app.write('consume/scan.pdf');
    app.see('new_file_on_host_is_noticed', await comesTrue(() => app.lines('noticed').includes('scan.pdf')));
    await app.probe('webserver', {
      hard_links_and_programs_in_volume: whether('cd /media && cp /bin/busybox true && ln true other && ./true'),
    });
    const log = await app.logs('webserver');
    app.see('standard_output_after_changing_user', log.includes('watching'));
    app.see('log_has_standard_error', log.includes('a complaint'));
  },
});

/** Paperless-ngx and most other projects mount files and directories that are next to the Compose file. */
const remoteFiles = comparisonCase({
  name: 'remote-files',
  expected: {
    local_file_arrives: 'text',
    local_file_writable: differs('copied-files', 'yes', 'no'),
    export_reaches_host: differs('local-directory', 'yes', 'no'),
  },
  async life(app) {
    app.write('site.conf', 'text');
    app.compose(`
services:
  webserver: {<<: *tiny, volumes: ["./site.conf:/site.conf", "./export:/export"]}`);
    await app.start({ hasRemoteNodes: true });
    await app.probe('webserver', {
      local_file_arrives: 'cat /site.conf',
      local_file_writable: whether('echo more >>/site.conf'),
    });
    await app.ensure('webserver', 'touch /export/archive');
    app.see('export_reaches_host', existsSync(app.path('export/archive')));
  },
});

/** Nextcloud's example shares volumes among three services, and its proxy finds containers through Docker's socket. */
const nextcloud = comparisonCase({
  name: 'nextcloud',
  expected: {
    volume_with_dot_in_name: 'yes',
    reader_sees_writes: 'yes',
    reader_cannot_write: 'yes',
    read_only_volume_filled_from_image: 'seed',
    socket_mounted_read_only_answers: 'answer',
    label_on_container: differs('engine-containers', 'yes', 'no'),
    hostname_is_container_id: differs('engine-containers', 'yes', 'no'),
  },
  async life(app) {
    // The case's own server stands in for the engine.
    await using server = createServer((_, response) => response.end('answer')).listen(app.path('docker.sock'));
    await once(server, 'listening');
    app.compose(`
services:
  app: {<<: *tiny, volumes: ["html:/html:z"]}
  web: {<<: *tiny, volumes: ["html:/html:z,ro"], depends_on: [app]}
  proxy:
    <<: *tiny
    labels: [test.proxy]
    volumes: ["certs:/seeded:z,ro", "vhost.d:/vhost.d:z", "./docker.sock:/tmp/docker.sock:z,ro"]
volumes: {html: , certs: , vhost.d: }`);
    await app.start();
    await app.ensure('app', 'touch /html/config');
    await app.probe('web', {
      reader_sees_writes: whether('test -e /html/config'),
      reader_cannot_write: whether('! touch /html/other'),
    });
    await app.probe('proxy', {
      volume_with_dot_in_name: whether('touch /vhost.d/x && grep " /vhost.d " /proc/mounts'),
      read_only_volume_filled_from_image: 'cat /seeded/file',
      socket_mounted_read_only_answers: evaluating(
        '(await events.once((await events.once(http.get({socketPath: "/tmp/docker.sock"}), "response"))[0], "data"))[0]',
      ),
    });
    const [id = ''] = await app.containers('proxy');
    const labels = await run('docker', ['inspect', '--format', '{{json .Config.Labels}}', id]);
    app.see('label_on_container', 'test.proxy' in JSON.parse(labels));
    app.see('hostname_is_container_id', (await app.run('proxy', 'hostname')) === id);
  },
});

/** Nextcloud All-in-One runs read-only containers with numeric users, and has optional services in profiles. */
const nextcloudAio = comparisonCase({
  name: 'nextcloud-aio',
  expected: {
    numeric_user_without_account: '33:0 /',
    tmpfs_at_new_path: '0:0 1777',
    tmpfs_over_directory_of_image: /^\d+:\d+ \d+$/,
    tmpfs_below_link: 'yes',
    volume_at_tmp: '1777',
    user_opens_standard_output: 'yes',
    hosts_of_read_only_container_writable: 'no',
    capabilities_without_net_raw: '00000000a80405fb',
    shm_size_in_bytes: '262144',
    variable_with_dots: 'single',
    empty_command_variable: 'default',
    tcp_and_udp_on_one_port: 'yes',
    own_published_port_through_host: 'yes',
  },
  async life(app) {
    await app.image(
      'SERVER',
      'ENTRYPOINT ["sh", "-c", "echo $1 >/tmp/argument; exec sleep 9999", "sh"]\nCMD ["default"]',
    );
    app.variables['OPTIONS'] = '';
    app.write('echo.js', echoProgram.replace('bind(53)', 'bind(80)'));
    app.compose(`
services:
  apache:
    <<: *tiny
    user: "33"
    init: true
    read_only: true
    command: [sh, -c, 'echo opened >/dev/stdout; exec sleep 9999']
    tmpfs: [/var/log/supervisor, /var/run/supervisor, /seeded]
    volumes: ["scratch:/tmp:rw"]
    shm_size: 268435456
    depends_on: {office: {condition: service_started, required: false}}
  office: {<<: *tiny, profiles: [office]}
  options: {<<: *tiny, image: $SERVER, command: $OPTIONS}
  talk:
    <<: *tiny
    command: [node, /echo.js]
    read_only: true
    cap_drop: [NET_RAW]
    environment: [discovery.type=single]
    extra_hosts: ["cloud.test:host-gateway"]
    volumes: ["./echo.js:/echo.js:ro"]
    ports: ["0.0.0.0:$PORT:80/tcp", "0.0.0.0:$PORT:80/udp"]
volumes: {scratch: {name: ${app.name}_aio}}
networks: {default: {driver: bridge}}`);
    await app.start();
    await app.ensure('apache', 'pidof sleep');
    await app.probe('apache', {
      numeric_user_without_account: 'echo $(id -u):$(id -g) $HOME',
      tmpfs_at_new_path: "stat -c '%u:%g %a' /var/log/supervisor",
      tmpfs_over_directory_of_image: "stat -c '%u:%g %a' /seeded",
      tmpfs_below_link: whether('touch /run/supervisor/pid'),
      volume_at_tmp: 'stat -c %a /tmp',
      shm_size_in_bytes: "df -k /dev/shm | awk 'END { print $2 }'",
    });
    app.see('user_opens_standard_output', (await app.logs('apache')).includes('opened'));
    await app.ensure('options', 'pidof sleep');
    await app.probe('options', { empty_command_variable: 'cat /tmp/argument' });
    const { PORT } = app.variables;
    app.see('tcp_and_udp_on_one_port', (await app.servedPage()) !== undefined && (await answersDatagrams(PORT)));
    await app.probe('talk', {
      hosts_of_read_only_container_writable: whether('echo >>/etc/hosts'),
      capabilities_without_net_raw: "awk '/CapEff/ { print $2 }' /proc/1/status",
      variable_with_dots: "xargs -0n1 </proc/1/environ | sed -n 's/^discovery.type=//p'",
      own_published_port_through_host: whether(fetching(`cloud.test:${PORT}`)),
    });
  },
});

export const mediaCases: readonly ComparisonCase[] = [immich, paperless, remoteFiles, nextcloud, nextcloudAio];
