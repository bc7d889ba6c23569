// Crashes, restarts, health checks and stops.
import { rmSync } from 'node:fs';
import { comesTrue, untilTrue } from '../application.ts';
import { type ComparisonCase, comparisonCase, differs } from '../comparison.ts';
import { toolImage } from '../tool-image.ts';

/** A service that keeps a file outside its volumes crashes once, and is later restarted by its owner. */
const crash = comparisonCase({
  name: 'crash',
  expected: {
    file_outside_volumes_after_crash: 'yes',
    anonymous_volume_after_crash: 'yes',
    tmpfs_empty_after_crash: 'yes',
    shm_empty_after_crash: 'yes',
    same_hostname_after_crash: 'yes',
    same_address_after_crash: 'yes',
    earlier_logs_after_crash: 'yes',
    file_outside_volumes_after_restart: 'yes',
    anonymous_volume_after_restart: 'yes',
    tmpfs_empty_after_restart: 'yes',
    shm_empty_after_restart: 'yes',
    same_hostname_after_restart: 'yes',
    same_address_after_restart: 'yes',
    earlier_logs_after_restart: 'yes',
  },
  async life(app) {
    app.compose(`
services:
  app:
    <<: *tiny
    command: [sh, -c, 'echo start >>/out/starts; echo "life $$(wc -l </out/starts)"; until rm /out/crash 2>/dev/null; do sleep 1; done; exit 1']
    volumes: ["./out:/out", "/anonymous"]
    tmpfs: [/scratch]`);
    await app.start();
    for (const [earlier, event] of (['crash', 'restart'] as const).entries()) {
      await app.ensure('app', 'for d in /etc /anonymous /scratch /dev/shm; do echo x >$d/mark; done');
      const [name, address] = [await app.ensure('app', 'hostname'), await app.ensure('app', 'hostname -i')];
      if (event === 'crash') app.write('out/crash');
      else await app.restart('app');
      await untilTrue(() => app.lines('starts').length >= earlier + 2);
      await app.ensure('app', 'true');
      app.see(`file_outside_volumes_after_${event}`, await app.succeeds('app', 'test -e /etc/mark'));
      app.see(`anonymous_volume_after_${event}`, await app.succeeds('app', 'test -e /anonymous/mark'));
      app.see(`tmpfs_empty_after_${event}`, await app.succeeds('app', 'test ! -e /scratch/mark'));
      app.see(`shm_empty_after_${event}`, await app.succeeds('app', 'test ! -e /dev/shm/mark'));
      app.see(`same_hostname_after_${event}`, (await app.run('app', 'hostname')) === name);
      app.see(`same_address_after_${event}`, (await app.run('app', 'hostname -i')) === address);
      app.see(`earlier_logs_after_${event}`, (await app.logs('app')).includes(`life ${earlier + 1}`));
    }
  },
});

/** One service crashes four times in a row, and one exits cleanly three times, as a queue worker does. */
const delays = comparisonCase({
  name: 'delays',
  expected: {
    delay_after_fourth_crash: 'short',
    delay_after_third_clean_exit: 'short',
    restarted_without_restart_key: differs('restart-policy', 'no', 'yes'),
  },
  async life(app) {
    // The arguments are the name, the number of exits and the exit code.
    app.write(
      'exit.sh',
      'date +%s >>/out/$1; until [ -e /out/go ]; do sleep 1; done; [ $(wc -l </out/$1) -gt $2 ] && exec sleep 9999; exit $3',
    );
    app.compose(`
x-files: &files {volumes: ["./out:/out", "./exit.sh:/exit.sh:ro"]}
services:
  crashing: {<<: [*files, *tiny], command: [sh, /exit.sh, crashing, "4", "1"]}
  worker: {<<: [*files, *tiny], command: [sh, /exit.sh, worker, "3", "0"]}
  plain: {<<: [*files, *bare], command: [sh, /exit.sh, plain, "1", "1"]}`);
    await app.start();
    app.write('out/go');
    // Docker's delays are below a second here, and those of Kubernetes are 20 s and more.
    const delayAfter = async (service: string, exits: number): Promise<string> => {
      await untilTrue(() => app.lines(service).length > exits);
      const [before = 0, after = 0] = app
        .lines(service)
        .slice(exits - 1)
        .map(Number);
      return after - before < 15 ? 'short' : 'long';
    };
    app.see('delay_after_fourth_crash', await delayAfter('crashing', 4));
    app.see('delay_after_third_clean_exit', await delayAfter('worker', 3));
    app.see('restarted_without_restart_key', await comesTrue(() => app.lines('plain').length > 1, 10_000));
  },
});

/** A healthy service turns unhealthy, although it still serves. */
const health = comparisonCase({
  name: 'health',
  expected: {
    healthy_published_port: 'yes',
    unhealthy_restarted: differs('health-checks', 'no', 'yes'),
    unhealthy_published_port: 'yes',
    unhealthy_reached_by_peer: 'yes',
    serves_again: 'yes',
  },
  async life(app) {
    app.compose(`
services:
  web:
    <<: *tiny
    command: [sh, -c, 'echo >>/out/starts; exec httpd -f -p 80 -h /www']
    environment: {FLAG: /out/sick}
    healthcheck: {test: 'test ! -e $$FLAG || ! echo >>/out/failures', interval: 1s, timeout: 5s, retries: 3}
    ports: ["$PORT:80"]
    volumes: ["./out:/out"]
  client: {<<: *tiny, depends_on: {web: {condition: service_healthy}}}`);
    await app.start();
    app.see('healthy_published_port', (await app.servedPage()) !== undefined);
    app.write('out/sick');
    await untilTrue(() => app.lines('failures').length >= 15);
    app.see('unhealthy_restarted', app.lines('starts').length > 1);
    app.see('unhealthy_published_port', await comesTrue(async () => (await app.page()) !== undefined, 5_000));
    app.see('unhealthy_reached_by_peer', await comesTrue(() => app.reaches('client', 'web'), 5_000));
    rmSync(app.path('out/sick'));
    app.see('serves_again', await comesTrue(async () => (await app.page()) !== undefined, 60_000));
  },
});

/** A first start takes longer than the retries of its check, as a long migration does. */
const slowStart = comparisonCase({
  name: 'slow-start',
  expected: { up_succeeds: 'yes', finishes: 'yes', killed: 'no' },
  async life(app) {
    app.compose(`
services:
  web:
    <<: *tiny
    command: [sh, -c, 'echo >>/out/starts; sleep 25; touch /up; exec httpd -f -p 80 -h /www']
    healthcheck: {test: [CMD, test, -e, /up], interval: 1s, timeout: 5s, retries: 3}
    ports: ["$PORT:80"]
    volumes: ["./out:/out"]`);
    app.see('up_succeeds', await app.up());
    app.see('finishes', await comesTrue(async () => (await app.page()) !== undefined, 60_000));
    app.see('killed', app.lines('starts').length > 1);
  },
});

/** A health check calls a program that the image does not have. */
const missingCurl = comparisonCase({
  name: 'missing-curl',
  expected: { up_succeeds: differs('health-checks', 'yes', 'no'), serves: 'yes', killed: 'no' },
  async life(app) {
    app.compose(`
services:
  web:
    <<: *tiny
    command: [sh, -c, 'echo >>/out/starts; exec httpd -f -p 80 -h /www']
    healthcheck: {test: [CMD, curl, -f, "http://localhost/"], interval: 1s, retries: 3}
    ports: ["$PORT:80"]
    volumes: ["./out:/out"]`);
    app.see('up_succeeds', await app.up());
    app.see('serves', (await app.servedPage()) !== undefined);
    app.see('killed', await comesTrue(() => app.lines('starts').length > 1, 10_000));
  },
});

/** Stop signals, grace periods, and what down and up keep. */
const stop = comparisonCase({
  name: 'stop',
  expected: {
    stop_signal: 'INT finished',
    image_stopsignal: 'QUIT finished',
    default_grace_with_16s_shutdown: 'TERM',
    grace_through_init: 'TERM finished',
    data_kept_by_down_and_up: 'yes',
    anonymous_kept_by_down_and_up: differs('anonymous-volume', 'no', 'yes'),
    bound_kept_by_down_and_up: 'yes',
    data_kept_by_down_with_volumes: 'no',
    bound_kept_by_down_with_volumes: 'yes',
  },
  async life(app) {
    app.write(
      'wait.sh',
      'for s in TERM INT QUIT; do trap "echo $s >>/out/$1; sleep $2; echo finished >>/out/$1; exit" $s; done; sleep 9999 & wait',
    );
    app.write('Dockerfile', `FROM ${toolImage}\nSTOPSIGNAL SIGQUIT\n`);
    app.compose(`
x-files: &files {restart: always, volumes: ["./out:/out", "./wait.sh:/wait.sh:ro"]}
x-out: &out {<<: *files, image: "${toolImage}"}
services:
  key: {<<: *out, command: [sh, /wait.sh, key, "0"], stop_signal: SIGINT}
  image: {<<: *files, build: ., command: [sh, /wait.sh, image, "0"]}
  slow: {<<: *out, command: [sh, /wait.sh, slow, "16"]}
  graceful: {<<: *out, command: [sh, /wait.sh, graceful, "3"], stop_grace_period: 8s, init: true}
  data: {<<: *tiny, volumes: ["data:/data", "/anonymous", "./bound:/bound"]}
volumes: {data: {}}`);
    await app.start();
    for (const service of ['key', 'image', 'slow', 'graceful']) await app.ensure(service, 'pidof sleep');
    await app.ensure('data', 'touch /data/x /anonymous/x /bound/x');
    await app.down();
    app.see('stop_signal', app.lines('key').join(' '));
    app.see('image_stopsignal', app.lines('image').join(' '));
    app.see('default_grace_with_16s_shutdown', app.lines('slow').join(' '));
    app.see('grace_through_init', app.lines('graceful').join(' '));
    app.edit(/^ {2}(?:key|image|slow|graceful):.*\n/gm, '');
    await app.start();
    for (const path of ['data', 'anonymous', 'bound'] as const)
      app.see(`${path}_kept_by_down_and_up`, await app.succeeds('data', `test -e /${path}/x`));
    await app.down('--volumes');
    await app.start();
    for (const path of ['data', 'bound'] as const)
      app.see(`${path}_kept_by_down_with_volumes`, await app.succeeds('data', `test -e /${path}/x`));
  },
});

export const lifecycleCases: readonly ComparisonCase[] = [crash, delays, health, slowStart, missingCurl, stop];
