import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { BareMachines } from '../system/support/bare-machines.ts';
import { Laptop } from '../system/support/laptop.ts';
import type { ProjectFiles } from './project-files.ts';

/** A person or the pipeline, with a computer and a clone of the project. */
export class Member {
  name: string;
  /** The value of `BERTH_ACCESS`. Without one, the computer has a kubeconfig. */
  access: string | undefined;
  readonly laptop: Laptop;

  constructor(name: string, laptop: Laptop) {
    this.name = name;
    this.laptop = laptop;
  }

  /** Runs commands in the clone. */
  shell(commands: string): Promise<string> {
    const access = this.access === undefined ? '' : `export BERTH_ACCESS=${this.access}`;
    return this.laptop.shell(`cd orders; ${access}\n${commands}`);
  }

  async pull(): Promise<void> {
    await this.shell('git pull --quiet --ff-only');
  }
}

const developmentVariables = 'DB_PASSWORD=development\nPAYMENT_KEY=development\nSHIPPING_KEY=development\n';

export class Team {
  /** Has added the server, and handles everything that is not about the stack alone. */
  readonly administrator: Member;
  readonly colleague: Member;
  readonly pipeline: Member;
  #turn = 0;

  private constructor(administrator: Member, colleague: Member, pipeline: Member) {
    this.administrator = administrator;
    this.colleague = colleague;
    this.pipeline = pipeline;
  }

  /** The computers are removed with `stack`. */
  static async open(
    stack: AsyncDisposableStack,
    { machines, program, project }: { machines: BareMachines; program: string; project: ProjectFiles },
  ): Promise<Team> {
    const member = async (name: string): Promise<Member> => {
      const laptop = stack.use(await Laptop.open(machines, program));
      await laptop.shell(`git clone --quiet ${project.directory} orders`);
      return new Member(name, laptop);
    };
    const team = new Team(await member('administrator'), await member('colleague'), await member('pipeline'));
    for (const { laptop } of [team.administrator, team.colleague])
      writeFileSync(join(laptop.home, 'orders/.env'), developmentVariables);
    return team;
  }

  get members(): readonly Member[] {
    return [this.administrator, this.colleague, this.pipeline];
  }

  /** The members take turns. */
  next(): Member {
    return this.members[this.#turn++ % this.members.length] as Member;
  }

  /** As `docker login` on every computer. */
  logIn(config: string): void {
    for (const { laptop } of this.members) {
      mkdirSync(join(laptop.home, '.docker'), { recursive: true });
      writeFileSync(join(laptop.home, '.docker/config.json'), config);
    }
  }
}
