import { existsSync } from 'node:fs';
import { basename, join } from 'node:path';
import { SwarmError } from '#base/errors/errors.ts';
import { mkdir, writeFile } from '#base/shell/files.ts';
import { clip } from '#base/values/text.ts';
import { type Confined, confine } from '../../../sandbox/confine.ts';
import { maskPrefix } from '../../../sandbox/masks.ts';
import type { SandboxPolicy } from '../../../sandbox/policy.ts';
import { commandGuard } from '../../permissions/command-guard.ts';
import { covers, deniedRulesOf, editsOf } from '../../permissions/restrictions.ts';
import { agentMasks } from '../../permissions/secret-masks.ts';
import type { AgentClient, ClientCall, ClientCommand, Launch, ShellRules } from '../client.ts';
import { isExecutable } from '../find-client.ts';
import { realPathOf } from '../settings-files.ts';
import { loginsDirectory } from './access.ts';
import { unsetClientKeys } from './client-keys.ts';
import { clientPolicy, strictClientProblem, withoutWorktree } from './client-policy.ts';
import { LoginCopy } from './login-copy.ts';
import { FIXED_VARIABLES, receiverOf, shellScript } from './shell-script.ts';

const MAX_HOSTS_CHARS = 300;

type Call = Pick<ClientCall, 'environment' | 'execution' | 'processEnv' | 'session' | 'tempDir'>;

/** The sandboxes of one invocation of a client. */
export class CallSandbox {
  readonly #client: AgentClient;
  readonly #call: Call;
  readonly #started: Confined[] = [];
  #login: LoginCopy | undefined;

  constructor(client: AgentClient, call: Call) {
    this.#client = client;
    this.#call = call;
  }

  /**
   * How to start the client: confined under `strict`, otherwise with only the files with secrets masked.
   *
   * @throws SwarmError BAD_INPUT when the client's settings cannot be read; SANDBOX_UNAVAILABLE.
   */
  async launch(program: string, command: Pick<ClientCommand, 'args' | 'environment'>): Promise<Launch> {
    const { execution, processEnv, session, tempDir } = this.#call;
    const environment = { ...this.#call.environment, ...command.environment };
    if (execution.sandbox?.mode !== 'strict') {
      // A variable such as `GOOGLE_APPLICATION_CREDENTIALS` may name the client's login.
      const named = Object.entries(environment).flatMap(([name, value]) =>
        this.#client.variables.test(name) ? value : [],
      );
      const masks = agentMasks(execution).filter(({ path }) => !named.includes(path));
      const [first = program, ...args] = [...maskPrefix(masks, processEnv), program, ...command.args];
      return { program: first, args, environment };
    }
    const problem = strictClientProblem(this.#client.name, process.platform);
    if (problem !== undefined) throw new SwarmError('SANDBOX_UNAVAILABLE', problem);
    const user = { HOME: environment.HOME, ...processEnv };
    const access = await this.#client.access?.({ user, session, cwd: realPathOf(execution.cwd) });
    const original = access?.copied;
    if (original !== undefined && existsSync(original.path)) {
      this.#login ??= await LoginCopy.open(original, loginsDirectory(this.#call));
    }
    const nested = await this.#client.nest?.({ args: command.args, unasked: execution.sandbox.unasked, tempDir, user });
    const { args = command.args, isReadOnly = this.#editsNothing(), prelude: nesting = '' } = nested ?? {};
    const base = isReadOnly ? withoutWorktree(execution.sandbox) : execution.sandbox;
    const { policy, prelude } = clientPolicy(base, {
      access,
      tempDir,
      user,
      copy: this.#login?.access,
      client: this.#client.name,
    });
    const nestable = { ...policy, allowsNesting: nested?.isNested === true };
    return this.#confine(nestable, {
      program: '/bin/sh',
      args: ['-c', `${prelude}\n${nesting}\nexec "$@"`, 'sh', program, ...args],
      environment: { ...environment, ...access?.environment, ...this.#login?.access.environment },
    });
  }

  /** Implements `ClientCall.confineShell`. */
  async shell(rules: ShellRules): Promise<string | undefined> {
    const { execution, tempDir } = this.#call;
    const directory = join(tempDir, 'shell');
    const path = join(directory, basename(rules.shell));
    if (directory.includes(':')) return undefined;
    const confined = execution.sandbox?.unasked ? await this.#receiver(execution.sandbox, rules) : undefined;
    await mkdir(directory);
    const unwrap = `${rules.unwrap ?? ''}\n${unsetClientKeys(this.#call)}`;
    await writeFile(path, shellScript({ ...rules, unwrap }, confined, directory, commandGuard(execution)), {
      mode: 0o700,
    });
    // A client silently falls back to another shell if the file system is mounted `noexec`.
    return isExecutable(path) ? path : undefined;
  }

  /** Names the hosts to which connections were refused so far; undefined if there are none. */
  refusal(): string | undefined {
    const hosts = [...new Set(this.#started.flatMap(({ refusedHosts }) => refusedHosts()))];
    if (hosts.length === 0) return undefined;
    const named = clip(hosts.join(', '), MAX_HOSTS_CHARS);
    return `the sandbox refused connections to ${named}; allow hosts with sandboxHosts or --sandbox-host`;
  }

  /** Releases the sandboxes and closes the copy of the login. Call this after the client has exited. */
  async release(): Promise<void> {
    await Promise.all(this.#started.splice(0).map(({ release }) => release()));
    await this.#login?.close();
  }

  /**
   * Whether the sandbox must make the task's directory read-only. An agent that may not edit must not gain that ability
   * with the commands that the sandbox allows.
   */
  #editsNothing(): boolean {
    const { agent, sandbox } = this.#call.execution;
    const { allowed } = agent.tools;
    const hasEdits = editsOf({ allowed, denied: deniedRulesOf(agent) }) === 'some' || covers(allowed ?? [], 'Bash');
    return sandbox?.unasked === true && !hasEdits;
  }

  /** How to start the shell that receives a command in `sandbox`. */
  #receiver(sandbox: SandboxPolicy, rules: ShellRules): Promise<Launch> {
    const { environment, tempDir } = this.#call;
    const policy = this.#editsNothing() ? withoutWorktree(sandbox) : sandbox;
    // The client may hide the other variables from commands.
    const given = Object.entries(environment).filter(([name]) => FIXED_VARIABLES.includes(name));
    return this.#confine(
      { ...policy, readOnly: [...policy.readOnly, tempDir] },
      { program: '/bin/sh', args: ['-c', receiverOf(rules)], environment: Object.fromEntries(given) },
    );
  }

  async #confine(policy: SandboxPolicy, launch: Launch): Promise<Launch> {
    const confined = await confine(policy, { ...launch, cwd: this.#call.execution.cwd }, this.#call.processEnv);
    this.#started.push(confined);
    return confined;
  }
}
