import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { AgentClient } from '#work/executors/agent-cli/client.ts';
import { createClientExecutor } from '#work/executors/agent-cli/executor.ts';
import type { Execution, ExecutionResult } from '#work/executors/port.ts';
import { executionOf, MemoryCheckpoint } from '../../../../support/executors/execution.ts';
import { ownFolder, PATH } from '../../../../support/shell/playground.ts';

/** The stand-in executable. */
export const CLIENT = join(import.meta.dirname, 'stand-in.js');

/** What one call of the stand-in prints, and its exit code. */
export interface Answer {
  readonly lines?: readonly (object | string)[];
  readonly stderr?: string;
  readonly exit?: number;
  /** It does not exit. */
  readonly hangs?: true;
}

interface Call {
  readonly args: readonly string[];
  readonly stdin: string;
  readonly env: Readonly<Record<string, string>>;
  /** Contents of the files that the arguments name, by argument. */
  readonly files: Readonly<Record<string, string>>;
}

export interface Setup {
  readonly folder: string;
  readonly checkpoint: MemoryCheckpoint;
  readonly progress: () => string;
  execute(changed?: Partial<Execution>): Promise<ExecutionResult>;
  calls(): readonly Call[];
}

/** A client that gives these answers, one a call. */
export function setUpClient(client: AgentClient, answers: readonly Answer[], ours: Record<string, string> = {}): Setup {
  const folder = ownFolder();
  const [script, log] = [join(folder, 'script.json'), join(folder, 'calls.jsonl')];
  writeFileSync(script, JSON.stringify(answers));
  const named = client.variable === undefined ? {} : { [client.variable]: CLIENT };
  const executor = createClientExecutor(client, { environment: { PATH, ...named, ...ours }, lingerMs: 60_000 });
  const checkpoint = new MemoryCheckpoint();
  const environment = {
    HOME: folder,
    PATH: `${join(process.execPath, '..')}:${PATH}`,
    STAND_IN: script,
    STAND_IN_LOG: log,
  };
  let heard = '';
  const onOutput = (text: string): void => {
    heard += text;
  };
  return {
    folder,
    checkpoint,
    progress: () => heard,
    execute: (changed = {}) =>
      executor.execute(
        executionOf({ prompt: 'prune the roses', cwd: folder, checkpoint, environment, onOutput, ...changed }),
      ),
    calls: () =>
      readFileSync(log, 'utf8')
        .trimEnd()
        .split('\n')
        .map((call) => JSON.parse(call) as Call),
  };
}
