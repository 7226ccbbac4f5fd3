/**
 * Scripts that the product starts as agent, `setup`, `verify` and git hook. Each connects to the test and runs what it is
 * sent, so the test decides what happens in which order without waiting for time to pass.
 */
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { type AddressInfo, createServer, type Socket } from 'node:net';
import { dirname, join } from 'node:path';
import { onTestFinished } from 'vitest';

export type Role = 'agent' | 'setup' | 'verify' | 'hook' | 'git';

/** The script has exited or was killed. */
export class Disconnected extends Error {}

export const quote = (text: string): string => `'${text.replaceAll("'", `'\\''`)}'`;

export class RemoteShell {
  readonly role: Role;
  readonly pid: number;
  readonly cwd: string;
  /** The top of the worktree that contains `cwd`. */
  readonly top: string;
  /** `TASK_IDS`: the tasks that the merge queue has stacked in this checkout. */
  readonly batch: readonly string[];
  readonly attempt: number;
  readonly isLanding: boolean;
  /** Its first argument: the prompt file of an agent, or the name of a check. */
  readonly argument: string;
  readonly #socket: Socket;
  readonly #messages: AsyncGenerator<string>;

  constructor(socket: Socket, greeting: string, messages: AsyncGenerator<string>) {
    const [role, pid, cwd = '', batch = '', attempt, agent, argument = ''] = greeting.split('\t');
    this.role = role as Role;
    this.pid = Number(pid);
    this.cwd = cwd;
    this.top = topOf(cwd);
    this.batch = batch.split(' ').filter((id) => id !== '');
    this.attempt = Number(attempt);
    this.isLanding = agent === 'landing';
    this.argument = argument;
    this.#socket = socket;
    this.#messages = messages;
  }

  /** @throws Disconnected */
  assertConnected(): void {
    if (this.#socket.destroyed) throw new Disconnected(`the ${this.role} script in ${this.cwd} has exited`);
  }

  /** Runs bash commands at the top of the worktree, and returns their output. @throws Disconnected; Error if one fails. */
  async run(commands: string): Promise<string> {
    this.assertConnected();
    const subshell = `exec 2>&1 3>&-; set -e; cd ${quote(this.top)}\n${commands}\n`;
    this.#socket.write(`output=$(${subshell}); printf '%s\\0' "$? $output" >&3\0`);
    const { value = '' } = await this.#messages.next();
    this.assertConnected();
    if (!value.startsWith('0 ')) throw new Error(`${commands} exited with ${value}`);
    return value.slice(2);
  }

  exit(code: number, output = ''): void {
    this.assertConnected();
    this.#socket.end(`echo ${quote(output)}; exit ${code}\0`);
  }

  disconnect(): void {
    this.#socket.destroy();
  }
}

function topOf(directory: string): string {
  return existsSync(join(directory, '.git')) || directory === '/' ? directory : topOf(dirname(directory));
}

async function* messagesOf(socket: Socket): AsyncGenerator<string> {
  let pending = '';
  try {
    for await (const text of socket.setEncoding('utf8')) {
      const parts = `${pending}${text}`.split('\0');
      pending = parts.pop() ?? '';
      yield* parts;
    }
  } catch (error) {
    // The connection of a killed script is reset.
    if (!socket.destroyed) throw error;
  }
  socket.destroy();
}

/** Accepts scripts on loopback until the test ends. Returns the text of the script for each role. */
export async function serveShells(onShell: (shell: RemoteShell) => void): Promise<(role: Role) => string> {
  const sockets: Socket[] = [];
  const server = createServer({ noDelay: true }, async (socket) => {
    sockets.push(socket);
    const messages = messagesOf(socket);
    const greeting = await messages.next();
    if (!greeting.done) onShell(new RemoteShell(socket, greeting.value, messages));
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => {
    server.close();
    for (const socket of sockets) socket.destroy();
  });
  return (role) => `#!/bin/bash
export REMOTE_SHELL=${role}
exec 3<>/dev/tcp/127.0.0.1/${(server.address() as AddressInfo).port} || exit
printf '${role}\\t%s\\t%s\\t%s\\t%s\\t%s\\t%s\\0' $$ "$PWD" "$TASK_IDS" "$TASK_ATTEMPT" "$AGENT_ID" "$1" >&3
while IFS= read -r -d '' commands <&3; do eval "$commands"; done
exit 137
`;
}
