import { expect } from 'vitest';
import { SwarmError } from '#base/errors/errors.ts';
import { MAX_COMMAND_BYTES } from '#base/limits/log.ts';
import { encodeEnvelope } from '#domain/commands/codec.ts';
import type { SubmitCommand } from '#domain/commands/command.ts';
import { parseCommand } from '#domain/commands/schema.ts';
import { toJson } from '#domain/task/task-json.ts';
import type { Swarm } from '#swarm/port.ts';
import type { Log } from '../../../support/domain/log.ts';

/** A client that reaches the log with its first `commands` commands only. */
export function clientOf(log: Log, commands = Number.POSITIVE_INFINITY): Pick<Swarm, 'execute' | 'query'> {
  let left = commands;
  return {
    async execute(command) {
      if (left-- <= 0) throw new SwarmError('STOPPED', 'the client was killed');
      const data = encodeEnvelope({ at: log.at, body: parseCommand(command) });
      expect(data.byteLength).toBeLessThan(MAX_COMMAND_BYTES);
      const { result } = log.append(data);
      if (!result.ok) throw new SwarmError(result.code, result.message);
      return result.value as never;
    },
    query: async () => [...log.machine.tasks.values()].map(toJson) as never,
  };
}

const FIRST = { id: 'first', run: 'true', env: { A: 'b' } };
const TASKS = Array.from({ length: 60 }, (_, at) => ({
  id: `t${at}`,
  title: `Task ${at}`,
  prompt: `${at} `.padEnd(25_000, 'x'),
  envFrom: ['HOME'],
  ...(at % 3 === 0 ? {} : { dependsOn: [`t${at - 1}`] }),
}));
/** A submission that does not fit into one command. */
export const LARGE = parseCommand({ kind: 'submit', key: 'k', tasks: [FIRST, ...TASKS] }) as SubmitCommand;
