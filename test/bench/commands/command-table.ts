import { baseImage } from '../compose/laptop-and-server.ts';
import type { Place } from './benched-stack.ts';

export interface Step {
  readonly command: string;
  /** Default: the command, without `berth`. */
  readonly title?: string;
  /** Default: the laptop. Data is read and written on the server, because the uplink would hide all else. */
  readonly place?: Place;
  /** Does the same job. It runs in the same place, right before or after the command. */
  readonly peer?: readonly [name: 'Compose' | 'restic' | 'rsync', command: string];
  /** These run in the same shell, and are not timed. */
  readonly before?: string;
  readonly after?: string;
  /** Runs first, on the second node. */
  readonly onNode?: string;
  /** It changes nothing, so it runs in each round, and only if it is chosen. */
  readonly isRead?: boolean;
}

/** Each step that is no read needs those before it. The last one leaves the stack as the next part expects it. */
export interface Part {
  readonly name: string;
  readonly steps: readonly Step[];
}

const step = (words: string, more: Partial<Step> = {}): Step => ({ command: `berth ${words}`, ...more });
const read = (words: string, more: Partial<Step> = {}): Step => step(words, { ...more, isRead: true });
const compose = (words: string): Partial<Step> => ({ peer: ['Compose', `$COMPOSE ${words}`] });
const restic = (words: string): Partial<Step> => ({ peer: ['restic', `restic ${words}`], place: 'server' });

const deploy = 'stack deploy shop --profile schedule --yes';
const up = compose('up -d --wait');
const greet = (text: string): string => `sed -i 's/^GREETING=.*/GREETING=${text}/' .env`;
const until = (test: string): string => `timeout 300 bash -c 'until ${test}; do sleep 0.5; done'`;
const staging = 'berth stack deploy staging --yes db';
const copyName = `$(berth stack ls 2>&1 | sed -n 's/^shop has the copy \\([^ ]*\\).*/\\1/p')`;
const orphan = `ORPHAN=$(berth volume list -A -o json | node -p 'JSON.parse(fs.readFileSync(0)).orphans.find((each) => each.claim === "staging/data").directory')`;
const changeOnePercent = `for file in "$DATA"/table-*; do
  dd if=/dev/urandom of=$file bs=$(($(stat -c %s $file) / 100)) count=1 iflag=fullblock conv=notrunc,fsync
done`;

const reads: readonly Step[] = [
  read('stack ls', compose('ls')),
  read('stack ps shop', compose('ps')),
  read('stack logs shop web', compose('logs web')),
  read('stack logs shop', compose('logs')),
  read('stack exec shop web echo', compose('exec -T web echo')),
  read('stack top shop', compose('top')),
  read('stack cp shop compose.yaml web:/tmp/file', compose('cp compose.yaml web:/tmp/file')),
  read('stack port-forward shop web 18080:8080', {
    title: 'stack port-forward, until a page has arrived',
    command: `berth stack port-forward shop web 18080:8080 &
until busybox wget -qO- http://127.0.0.1:18080/; do kill -0 $!; sleep 0.01; done`,
    after: 'kill $!; wait $! || true',
  }),
  read('stack convert shop', compose('config')),
  read('stack diff shop --profile schedule'),
  read('stack history shop'),
  read('stack timeline shop --since 168h'),
  read('stack watch shop'),
  read('stack requests shop'),
  read('stack requests shop --status 5xx --since 24h'),
  read('stack requests shop --summary'),
  read('stack requests shop --pages'),
  read('stack previews shop'),
  read('volume list -n shop'),
];

const services: readonly Step[] = [
  step('stack run shop web echo', compose('run --rm -T web echo')),
  step('stack scale shop worker-1=2', compose('up -d --wait --scale worker-1=2 worker-1')),
  step('stack restart shop web', compose('restart web')),
  step('stack stop shop', compose('stop')),
  step('stack start shop', { ...compose('start --wait'), after: `berth ${deploy}` }),
];

const releases: readonly Step[] = [
  read(deploy, { title: 'stack deploy, no change', ...up }),
  step(deploy, { title: 'stack deploy, one changed variable', before: greet('changed'), ...up }),
  step('stack rollback shop --yes'),
  step('stack cancel shop', {
    before: `${greet('cancelled')}; berth ${deploy} --no-wait`,
    after: `${greet('hello')}; berth ${deploy}`,
  }),
  step('stack deploy second --yes', { title: 'stack deploy, a new stack', ...compose('-p second up -d --wait') }),
  step('stack rm second --volumes --yes', compose('-p second down --volumes')),
];

const settings: readonly Step[] = [
  step('stack env import shop .env'),
  step('stack env set shop LOG_LEVEL=info'),
  read('stack env ls shop'),
  step('stack env unset shop LOG_LEVEL'),
  step('stack env use shop --profile schedule'),
  step('stack env revert shop 1'),
  step('stack env rm shop --yes'),
];

const updates: readonly Step[] = [
  step('stack updates watch shop web'),
  step('stack updates check shop', {
    before: `docker commit --change 'ENV NEW=1' $(docker create ${baseImage}) ${baseImage}; docker push ${baseImage}`,
  }),
  read('stack updates show shop'),
  step('stack updates deploy shop'),
  step('stack updates off shop'),
];

const copies: readonly Step[] = [
  step('stack rehearse shop --profile schedule', { before: greet('rehearsed'), after: greet('hello') }),
  step('stack preview shop pr-1 --domain preview.localhost'),
  step('stack preview shop pr-1 --rm'),
  step('stack refill staging --from shop --yes', { before: staging, after: 'berth stack rm staging --volumes --yes' }),
];

const backups: readonly Step[] = [
  step('backup target set /var/lib/projects --password-file ~/password', {
    ...restic('init'),
    before: 'echo bench >~/password',
  }),
  step('backup target enable'),
  step('backup target limit 100'),
  step(`backup schedule rare -n shop --cron '0 0 29 2 *'`),
  step('backup create first -n shop', restic('backup "$DATA"')),
  step('backup create next -n shop', { ...restic('backup "$DATA"'), before: changeOnePercent }),
  read('backup list -n shop', restic('snapshots')),
  read('backup files next shop db /data/uploads/0', restic('ls latest "$DATA/uploads/0"')),
  read('backup fetch next shop db /data/uploads/0/aaa --to ~/fetched', {
    ...restic('dump latest "$DATA/uploads/0/aaa"'),
    before: 'rm -rf ~/fetched; mkdir ~/fetched',
  }),
  step('backup verify next -n shop', restic('check --read-data')),
  step('stack open shop --backup next', { after: `berth stack rm shop --copy ${copyName}` }),
  step('backup restore next -n shop --claim data --replace --yes', {
    ...restic('restore latest --target ~/restored; sync -f ~/restored'),
    after: 'rm -rf ~/restored',
  }),
  step('backup delete first -n shop --yes', restic('forget --keep-last 1 --prune')),
];

const volumes: readonly Step[] = [
  step('volume export data -n shop --to ~/exported', {
    place: 'server',
    peer: ['rsync', 'rsync -a "$DATA"/ ~/copied; sync -f ~/copied'],
    after: 'rm -rf ~/copied',
  }),
  step('volume import data -n shop --from ~/exported --yes', {
    place: 'server',
    peer: ['rsync', 'rsync -a ~/exported/ ~/copied; sync -f ~/copied'],
    after: 'rm -rf ~/copied ~/exported',
  }),
];

const removeStaging = `berth stack rm staging --volumes --yes; ${until('berth volume list -A | grep -q staging/data')}`;

const orphans: readonly Step[] = [
  step('volume adopt $ORPHAN --node machine-2 --claim data -n staging --replace', {
    before: `${staging}; ${removeStaging}; ${staging}; ${orphan}`,
  }),
  step('volume erase $ORPHAN --node machine-2 --yes', { before: `${removeStaging}; ${orphan}` }),
];

/** It ends with a lost node, so it comes last. */
const nodes: readonly Step[] = [
  step('stack move shop --to machine-3', {
    place: 'server',
    peer: ['rsync', 'rsync -a --fsync "$DATA"/ rsync://machine-3/copy'],
  }),
  step('volume move data -n shop --to machine-2'),
  step('stack protect shop', {
    onNode: 'rm -rf ~/copy',
    before: 'berth stack move shop --to machine-3',
    after: `${staging}; berth stack move staging --to machine-3; berth stack protect staging`,
  }),
  step('stack failover shop --yes', {
    onNode: 'systemctl disable --now berth-agent.service',
    before: until('berth get node machine-3 | grep -q "NotReady\\|Unknown"'),
  }),
  step('volume failover data -n staging --from machine-3 --yes'),
];

export const parts: readonly Part[] = Object.entries({
  ...{ reads, services, releases, settings, copies, backups, volumes, orphans, updates, nodes },
}).map(([name, steps]) => ({ name, steps }));
