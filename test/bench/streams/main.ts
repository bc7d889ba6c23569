import { availableParallelism, cpus, loadavg } from 'node:os';
import { parseArgs } from 'node:util';
import { withPod } from './bench-pod.ts';
import { cutSessions, talkingProgram } from './cut-sessions.ts';
import { measureThroughput, servingProgram } from './throughput.ts';

const usage = `npm run bench:streams [-- --megabytes 200] [--repetitions 3] [--cut SESSIONS [--rounds 3] [--seed 1]]

Measures the throughput into and out of a pod, compared with the container engine. Needs Docker and a running local cluster
(npm run up), with its kubeconfig in KUBECONFIG.

  --cut SESSIONS  instead, open this many sessions (exec, attach, logs, port-forward) per round, cut them at random times,
                  and report the resources that servers, agents and the container still hold a minute later
`;

async function main(args: readonly string[]): Promise<void> {
  const text = { type: 'string' } as const;
  const flag = { type: 'boolean' } as const;
  const options = {
    megabytes: text,
    repetitions: text,
    cut: text,
    rounds: text,
    seed: text,
    help: flag,
  };
  const { values } = parseArgs({ args: [...args], options });
  if (values.help === true) {
    process.stdout.write(usage);
    return;
  }
  const log = (line: string): void => void process.stdout.write(`${line}\n`);
  const [count, rounds, seed] = [Number(values.cut ?? 0), Number(values.rounds ?? 3), Number(values.seed ?? 1)];
  const [megabytes, repetitions] = [Number(values.megabytes ?? 200), Number(values.repetitions ?? 3)];
  if (count > 0) await withPod('bench-cuts', talkingProgram, (pod) => cutSessions(pod, { count, rounds, seed, log }));
  else await withPod('bench-streams', servingProgram, (pod) => measureThroughput(pod, { megabytes, repetitions, log }));
  const cpuModel = cpus()[0]?.model ?? 'unknown CPU';
  log(`\n${availableParallelism()} x ${cpuModel}, load ${(loadavg()[0] ?? 0).toFixed(1)} at the end`);
}

await main(process.argv.slice(2));
