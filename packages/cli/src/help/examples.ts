/**
 * One to three examples for each command, as shell lines with an optional comment. The reference page shows them too.
 * A command that only has subcommands shows the first example of the first three that are listed here.
 */
export const examples: Readonly<Record<string, readonly string[]>> = {
  '': [
    'berth dev up --demo # Start a local cluster with a demo application',
    'berth stack deploy shop -c compose.yaml # Deploy a Compose file',
    'berth apply --help # Show the flags and examples of a command',
  ],

  'dev up': [
    'berth dev up --demo # Start a cluster with a demo application',
    'berth dev up --isolated --dcs 3 --nodes 2 # Start three data centers with their own networks',
    'berth dev up --simulated # Start a cluster that needs neither root nor Docker',
  ],
  'dev kill': ['berth dev kill node-1 # Power off one host', 'berth dev kill dc-2 # Power off a data center'],
  'dev down': ['berth dev down # Remove the cluster', 'berth dev down --keep-data # Stop it, and keep its state'],
  'dev status': ['berth dev status'],
  'dev reset': ['berth dev reset'],
  'dev start': ['berth dev start node-1'],
  'dev freeze': ['berth dev freeze server-1'],
  'dev thaw': ['berth dev thaw server-1'],
  'dev link': [
    'berth dev link dc-1 dc-2 --latency 40ms --loss 1%',
    'berth dev link dc-1 dc-3 --cut',
    'berth dev link dc-1 dc-3 --heal',
  ],
  'dev router': ['berth dev router --nat dc-2,dc-3', 'berth dev router --pod-routes off'],
  status: ['berth status', 'berth status -n shop -o wide # List every problem of one namespace'],
  dashboard: ['berth dashboard'],
  kubeconfig: ['berth kubeconfig --server https://10.0.0.1:6443 > berth.kubeconfig # Save it for another machine'],

  apply: [
    'berth apply -f web.yaml --wait # Apply a file, and wait until its workloads are ready',
    'berth apply -f manifests/ -R --dry-run # Validate a directory on the server, and save nothing',
    'berth apply -f manifests/ -n shop --prune --applyset shop # Also delete what the files no longer have',
  ],
  diff: [
    'berth diff -f web.yaml # Show what applying a file would change',
    'berth diff deployment/web --at -1h # Show what has changed in the last hour',
  ],
  delete: ['berth delete deployment/web', 'berth delete pods -l app=web -n shop', 'berth delete -f web.yaml'],
  scale: ['berth scale deployment/web --replicas 3'],
  'rollout status': ['berth rollout status deployment/web --timeout 5m'],
  'rollout promote': ['berth rollout promote deployment/web'],
  'rollout abort': ['berth rollout abort deployment/web'],
  'stack history': ['berth stack history shop'],
  'stack rollback': [
    'berth stack rollback shop',
    'berth stack rollback shop 7 --dry-run # Show the difference to release 7',
    'berth stack rollback shop --data --volume db # Also return this volume to its snapshot',
  ],
  'stack watch': ['berth stack watch shop'],
  'stack cancel': ['berth stack cancel shop'],
  'stack deploy': [
    'berth stack deploy shop -c compose.yaml',
    'berth stack deploy shop web # Build and update only this service',
    'berth stack deploy shop -c compose.yaml -c production.yaml --env-file production.env',
  ],
  'stack preview': [
    'berth stack preview shop pr-12 --domain preview.example.com',
    'berth stack preview shop pr-12 --fresh # Take the present data again',
    'berth stack preview shop pr-12 --rm',
  ],
  'stack previews': ['berth stack previews shop', 'berth stack previews shop --password'],
  'stack open': [
    'berth stack open shop --backup first',
    'berth stack open shop --before 7 # The snapshots from before release 7',
    'berth stack open shop --set-aside # The writes that a rollback or failover gave up',
  ],
  'stack refill': ['berth stack refill shop-staging --from shop'],
  'stack updates watch': [
    'berth stack updates watch shop',
    'berth stack updates watch shop db cache --deploy-between 02:00-04:00',
  ],
  'stack updates check': ['berth stack updates check shop'],
  'stack updates show': ['berth stack updates show shop'],
  'stack updates deploy': ['berth stack updates deploy shop'],
  'stack updates off': ['berth stack updates off shop'],
  'stack rehearse': [
    'berth stack rehearse shop',
    'berth stack rehearse shop --keep # Keep a failed copy for logs and exec',
    'berth stack rehearse shop --accept-loss old_carts',
  ],
  'stack env import': ['berth stack env import shop prod.env', 'berth stack env import shop - # Read from a pipe'],
  'stack env set': [
    'berth stack env set shop LOG_LEVEL=info',
    'berth stack env set shop API_KEY # Ask for the value, or read it from a pipe',
  ],
  'stack env unset': ['berth stack env unset shop LOG_LEVEL'],
  'stack env revert': ['berth stack env revert shop 4'],
  'stack env ls': ['berth stack env ls shop'],
  'stack env use': ['berth stack env use shop -c compose.yaml -c compose.prod.yaml --profile metrics'],
  'stack env rm': ['berth stack env rm shop'],
  'stack ps': ['berth stack ps shop'],
  'stack logs': ['berth stack logs shop web -f', 'berth stack logs shop --since 02:10 --until 02:20 --grep error'],
  'stack timeline': ['berth stack timeline shop', 'berth stack timeline shop --since 12h'],
  'stack requests': [
    'berth stack requests shop -f',
    'berth stack requests shop --since 12h --status 5xx',
    'berth stack requests shop --summary',
  ],
  'stack convert': ['berth stack convert shop -c compose.yaml > shop.yaml'],
  'stack diff': ['berth stack diff shop -c compose.yaml'],
  'stack ls': ['berth stack ls'],
  'stack restart': ['berth stack restart shop web'],
  'stack exec': ['berth stack exec shop web sh', 'berth stack exec shop -u postgres db psql'],
  'stack run': [
    'berth stack run shop web ./manage.py createsuperuser',
    'berth stack run shop report # Run a scheduled service now',
  ],
  'stack cp': ['berth stack cp shop web:/app/report.csv .', 'berth stack cp shop logo.png web:/data'],
  'stack port-forward': ['berth stack port-forward shop db 15432:5432'],
  'stack top': ['berth stack top shop web'],
  'stack protect': [
    'berth stack protect shop',
    'berth stack protect shop --interval 5m',
    'berth stack protect shop --off',
  ],
  'stack failover': ['berth stack failover shop', 'berth stack failover shop --from node-1 --yes'],
  'stack move': ['berth stack move shop --to node-2', 'berth stack move shop --cancel'],
  'stack stop': ['berth stack stop shop worker'],
  'stack start': ['berth stack start shop'],
  'stack scale': ['berth stack scale shop web=3', 'berth stack scale shop --factor 0.5 # Halve every service'],
  'stack rm': ['berth stack rm shop', 'berth stack rm shop --volumes # Also delete its volumes and their data'],
  'image load': ['berth image load web:1 -n shop'],
  'image ls': ['berth image ls --node node-1'],

  get: [
    'berth get deployments,pods -n shop',
    'berth get deployment/web -o yaml',
    'berth get pods --at -10m # List the pods as they were ten minutes ago',
  ],
  describe: ['berth describe deployment web -n shop', 'berth describe node/node-1'],
  logs: [
    'berth logs deployment/web -f # Follow one pod of a Deployment',
    'berth logs job/report --since 12h # Include the pods that are gone',
    'berth logs db-0 --previous # Print the logs from before the last restart',
  ],
  exec: ['berth exec deployment/web -- ls /', 'berth exec -it db-0 -- sh # Open a shell'],
  'port-forward': ['berth port-forward service/web 8080:80 # Reach port 80 of a Service at localhost:8080'],
  cp: ['berth cp ./site web-0:/srv', 'berth cp db-0:/tmp/dump.sql dump.sql'],
  explain: ['berth explain pod db-0 -n shop'],
  history: ['berth history deployment/web', 'berth history -A --since -10m # List the changes of the last ten minutes'],
  why: ['berth why pod/db-0', 'berth why deployment/web --at 02:13'],

  plan: [
    'berth plan -f web.yaml # Predict the effects of a change',
    'berth plan --lose each-zone # Predict the loss of each zone in turn',
    'berth plan --scale deployment/web=20 --add-nodes 2 --like node-1 # Check whether two more nodes are enough',
  ],
  fork: ['berth fork --at -1h # Serve a copy of the cluster as it was an hour ago'],
  'fork advance': ['berth fork advance 10m'],
  'fork kill': ['berth fork kill node-1'],
  'fork start': ['berth fork start node-1'],
  drill: [
    'berth drill zone-loss.yaml # Run a drill on a fork',
    'berth drill node-faults.yaml --on cluster # Run it on the real cluster, within the ceiling',
  ],
  'drill ceiling': ['berth drill ceiling --nodes 35% --duration 15m', 'berth drill ceiling --off'],
  'migrate check': [
    'berth migrate check --from-context old # Check the routes of another cluster',
    'berth migrate check -f manifests/ -R # Check the routes in a directory',
  ],

  server: [
    'berth server --zone dc-1 # Create a cluster, and run its first server in the foreground',
    'berth server --join https://10.0.0.1:6443 --token-file server.token # Join a cluster',
    'berth server add root@203.0.113.10 # Install a service over SSH instead; "server install" does so locally',
  ],
  'server add': [
    'berth server add root@203.0.113.10 # Create a cluster, or join the current one',
    'berth server add admin@10.0.0.2 --name db -- --zone dc-2 # Choose the name and the zone',
    'berth server add root@203.0.113.20 --restore-from /mnt/backups --password-file backup.password # Restore a cluster',
  ],
  'server install': [
    'berth server install --with-agent --zone dc-1 # Create a cluster, and run pods on this machine',
    'berth server install --zone dc-2 --join https://10.0.0.1:6443 --token-file server.token # Join a cluster',
  ],
  agent: [
    'berth agent --name node-1 --server https://10.0.0.1:6443 --token-file agent.token # Run in the foreground',
    'berth agent install --server https://10.0.0.1:6443 --token-file agent.token # Run as a system service instead',
  ],
  'agent install': ['berth agent install --zone dc-1 --server https://10.0.0.1:6443 --token-file agent.token'],
  'node add': ['berth node add admin@10.0.0.4 -- --zone dc-2'],
  'node failover': ['berth node failover node-1'],
  'node drain': ['berth node drain node-1', 'berth node drain node-1 --move-volumes # Also move its local volumes'],
  'node uncordon': ['berth node uncordon node-1'],
  'node cordon': ['berth node cordon node-1'],
  'node storage': [
    'berth node storage node-1 # Show its file system and free space',
    'berth node storage node-1 --loop-file',
    'berth node storage node-1 --disk /dev/sdb',
  ],
  'node remove': ['berth node remove node-1 --drain'],
  'node reboot': ['berth node reboot node-1 node-2 node-3 --slots 2 # Reboot at most two at a time'],
  'member list': ['berth member list'],
  'member add': ['berth member add server-4'],
  'member remove': ['berth member remove server-2'],
  'member promote': ['berth member promote server-4'],
  'member demote': ['berth member demote server-4'],
  'member transfer': ['berth member transfer server-2'],
  'upgrade plan': ['berth upgrade plan berth.deb'],
  'upgrade apply': ['berth upgrade apply berth.deb --slots 2'],
  'upgrade status': ['berth upgrade status --watch'],
  'upgrade cancel': ['berth upgrade cancel'],
  'upgrade finalize': ['berth upgrade finalize'],
  uninstall: ['berth uninstall --keep-data'],
  cleanup: ['berth cleanup --name node-1 --data-dir /var/lib/berth/agent'],

  'network status': ['berth network status', 'berth network status node-1'],
  'network can-reach': ['berth network can-reach deployment/web db:5432 -n shop'],
  'network acme': ['berth network acme letsencrypt --email admin@example.com --accept-terms'],
  'network policies': ['berth network policies -n shop'],
  'network rotate-keys': ['berth network rotate-keys node-3'],
  'network dns': ['berth network dns apps.example.com # Set the zone', 'berth network dns # Check the delegation'],
  'network trusted-proxies': [
    'berth network trusted-proxies 198.51.100.0/24 2001:db8::/32',
    'berth network trusted-proxies none',
  ],
  'network requests': ['berth network requests ingress/web -n shop --slower 1s', 'berth network requests --unrouted'],
  'network request-log': ['berth network request-log --clients short', 'berth network request-log off'],
  'network set': ['berth network set policies=audit', 'berth network set # Show the settings'],
  'volume list': ['berth volume list -n shop'],
  'volume import': [
    'berth volume import data -n shop --from-volume shop_data',
    'berth volume import uploads -n shop --from uploads.tar.gz',
  ],
  'volume export': ['berth volume export data -n shop --to data.tar.gz'],
  'volume move': ['berth volume move data-db-0 --to node-2 -n shop'],
  'volume failover': ['berth volume failover data-db-0 --from node-1 -n shop'],
  'volume erase': ['berth volume erase DIRECTORY --node node-1 # Take DIRECTORY from `berth volume list`'],
  'volume adopt': [
    'berth volume adopt DIRECTORY --node node-1 --claim files -n shop # Take DIRECTORY from `berth volume list`',
  ],
  rebalance: ['berth rebalance --plan # List the moves', 'berth rebalance --apply --moves 5 # Move at most five pods'],
  'notifications set': [
    'berth notifications set https://ntfy.example.com/TOPIC',
    'berth notifications set --url-file slack.url --format slack --heartbeat https://checks.example.com/ID',
  ],
  'notifications show': ['berth notifications show'],
  'notifications test': ['berth notifications test'],
  'notifications remove': ['berth notifications remove'],
  'health report': ["berth health report orders --about deployment/web --state critical --message 'no orders'"],
  'support-bundle': [
    'berth support-bundle --pod-logs shop # Include the pod logs of a namespace',
    'berth support-bundle --ssh admin@10.0.0.2 # Include the logs of another machine',
  ],

  'admin add': ['berth admin add jane > jane.kubeconfig'],
  'admin list': ['berth admin list'],
  'admin revoke': ['berth admin revoke jane'],
  'user add': [
    'berth user add ci-shop --deploy shop --ttl 365d',
    'berth user add jane --deploy blog --read shop --dns-name servers.example.com',
    'berth user add alex --group shop-team > alex.kubeconfig',
  ],
  'user list': ['berth user list'],
  'user revoke': ['berth user revoke alex'],
  'token create': [
    'berth token create --role agent > agent.token',
    'berth token create --role server --ttl 1h > server.token',
  ],
  'token list': ['berth token list'],
  'token revoke': ['berth token revoke ID # Take ID from `berth token list`'],
  'ca rotate': ['berth ca rotate'],
  'ca status': ['berth ca status'],
  'ca finish': ['berth ca finish'],
  'secrets rotate-key': ['berth secrets rotate-key'],
  'secrets status': ['berth secrets status'],

  'backup target set': ['berth backup target set /mnt/backups --password-file backup.password'],
  'backup create': ['berth backup create first -n shop', 'berth backup create --verify # Back up the whole cluster'],
  'backup restore': [
    'berth backup restore first -n shop --claim data --replace # Replace the data of one claim',
    'berth backup restore first -n shop --into shop-test # Test with a copy that can reach nothing else',
    'berth backup restore latest --from /mnt/backups --password-file backup.password # Restore the whole cluster',
  ],
  'backup target enable': ['berth backup target enable'],
  'backup target limit': ['berth backup target limit 200'],
  'backup schedule': ["berth backup schedule nightly --cron '0 3 * * *' --keep-daily 7 --keep-weekly 4"],
  'backup list': [
    'berth backup list -n shop',
    'berth backup list --from /mnt/backups --password-file backup.password # Read a target without a cluster',
  ],
  'backup verify': ['berth backup verify first -n shop'],
  'backup files': [
    'berth backup files first shop web # Show which directories of the service are in the backup',
    'berth backup files first shop web /srv/uploads',
  ],
  'backup fetch': ['berth backup fetch first shop web /srv/uploads/invoice.pdf --to restored'],
  'backup delete': ['berth backup delete first -n shop'],
  restore: ['berth restore configmap/settings --at -10m # Return an object to its state of ten minutes ago'],
  'snapshot save': ['berth snapshot save cluster.snapshot'],
  'snapshot verify': ['berth snapshot verify cluster.snapshot'],
  'snapshot restore': ['berth snapshot restore cluster.snapshot --data-dir /var/lib/berth/server'],
  'snapshot inspect': ['berth snapshot inspect cluster.snapshot'],
  recover: ['berth recover --data-dir /var/lib/berth/server'],

  completion: [
    'source <(berth completion bash) # Add this line to ~/.bashrc',
    'source <(berth completion zsh) # Add this line to ~/.zshrc, after compinit',
    'berth completion fish | source # Add this line to ~/.config/fish/config.fish',
  ],
  version: ['berth version', 'berth version --client # Do not connect to a cluster'],
};

interface Example {
  readonly line: string;
  readonly comment: string | undefined;
}

/** The examples of the command with this path, such as `stack deploy`. */
export function examplesOf(path: string): readonly Example[] {
  const below = Object.entries(examples).flatMap(([key, lines]) =>
    key.startsWith(`${path} `) ? lines.slice(0, 1) : [],
  );
  return (examples[path] ?? below.slice(0, 3)).map((text) => {
    const [line = '', comment] = text.split(' # ');
    return { line, comment };
  });
}

/** The last section of a command's help. Empty for a hidden command. */
export function examplesText(path: string): string {
  const found = examplesOf(path);
  const blocks = found.map(({ comment, line }) => (comment === undefined ? `  ${line}` : `  # ${comment}\n  ${line}`));
  const separator = found.some(({ comment }) => comment !== undefined) ? '\n\n' : '\n';
  return found.length === 0 ? '' : `\nExamples:\n${blocks.join(separator)}`;
}
