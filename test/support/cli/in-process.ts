import { readFileSync } from 'node:fs';
import { PassThrough, Readable } from 'node:stream';
import { text } from 'node:stream/consumers';
import { Script } from 'node:vm';
import { TestRunner } from 'vitest';
import type { CommandContext } from '#surfaces/cli/command-context.ts';
import type * as commands from '#surfaces/cli/entries/commands.ts';
import type { Ended } from '../process/command.ts';
import { waitFor } from '../waits.ts';

/** Commands that never start, host or reconfigure a swarm, and do not wait for another command. */
const CLIENT_COMMANDS =
  /^(agents|cost|crdt|guard|hooks|init|log|status|swarm|why-slow|(runs|task|worktrees) (list|logs|show))( |$)/;
const ENDLESS = / (watch|--watch|--follow|-f)( |$)/;

/** Whether the command does the same without a process of its own. */
export function isClientCommand(args: readonly string[]): boolean {
  const line = args.join(' ');
  return CLIENT_COMMANDS.test(line) && !ENDLESS.test(line);
}

/**
 * Whether the current test file runs client commands in its own process by default. One that uses the library does not:
 * a run that it hosts would see the directory and environment of each command.
 */
export function prefersInProcess(): boolean {
  const file = TestRunner.getCurrentTest()?.file;
  if (file === undefined || !/^test\/e2e\/(cli|runs)\//.test(file.name)) return false;
  return !/\/src\/(index\.ts|api\/)/.test(readFileSync(file.filepath, 'utf8'));
}

const LOADER = '../../../scripts/runtime/loader.js';
const scripts = new Map<string, Script>();

function compile(name: string, source: Buffer): Script {
  const script = scripts.get(name) ?? new Script(source.toString(), { filename: name });
  scripts.set(name, script);
  return script;
}

interface Invocation extends Pick<CommandContext, 'cwd' | 'environment' | 'executable'> {
  readonly input: string;
}

let queue: Promise<unknown> = Promise.resolve();

/** Runs a command of the build in this process, after all earlier ones have ended. */
export function runInProcess(args: readonly string[], { input, ...context }: Invocation): Promise<Ended> {
  const ended = queue.then(async () => {
    const { runChunk } = await import(LOADER);
    // Modules are compiled once but evaluated for each command, so that it finds none of their caches filled.
    const { runCli }: typeof commands = runChunk(context.executable, './commands.js', { compile });
    const stdin = Readable.from([input], { objectMode: false });
    const [stdout, stderr] = [new PassThrough(), new PassThrough()];
    const exitCode = await runCli(args, { ...context, stderr, stdin, stdout });
    return { exitCode, stdout: await text(stdout.end()), stderr: await text(stderr.end()) };
  });
  queue = Promise.allSettled([ended]);
  return waitFor(() => `the end of raft-manager ${args.join(' ')}`, ended);
}

/** Resolves when this process has its own directory and environment again. */
export async function inProcessCommandsEnded(): Promise<void> {
  await queue;
}
