/**
 * Runs an agent's allowed commands in the file sandbox. They skip the full sandbox so that tests reach Docker and
 * databases, but they execute the same code as `verify` in the merge queue, and get the same protection.
 */
import { shellWord } from '#base/values/shell-word.ts';
import { pnpmVariables } from '../../sandbox/caches.ts';
import { fileSandboxPrefix } from '../../sandbox/file-sandbox.ts';
import { installedPath } from '../../sandbox/paths.ts';
import type { SandboxPolicy } from '../../sandbox/policy.ts';
import type { Execution } from '../port.ts';
import { grantedCommands, hasShell } from './denials.ts';
import { verifyCommand, verifyParts } from './verify-command.ts';

/** One call of a program that needs the git directory, a login or the swarm's token, with arguments that start no command. */
const PLAIN_CALL = `(git|gh|raft-manager)( ([^;&|<>$\`\\\\'"\n]|'[^']*'|"[^"$\`\\\\]*"|2>&1)*)?`;

/** The path of bash for our own scripts. With `-p`, it reads no startup file and no functions from the environment. */
export function systemBash(): string {
  return installedPath('bash', { PATH: `/bin:/usr/bin:${process.env.PATH}` }) ?? '/bin/bash';
}

/** Whether some commands of the agent need the `commandGuard`. */
export function needsGuard(execution: Execution): boolean {
  const { confinement, sandbox } = execution;
  const hasCommands = sandbox === undefined ? verifyCommand(execution) !== undefined : sandbox.mode === 'auto';
  return confinement?.mode === 'auto' && hasCommands && hasShell(execution);
}

/**
 * The program and first arguments of the guard; undefined unless `needsGuard`. The further arguments are the command as
 * the agent wrote it, and then the program and arguments that run it.
 *
 * Under `auto` the guard confines every command except grants and plain calls. An agent whose file asks for no sandbox
 * has only `verify` confined, with whatever it appends.
 */
export function commandGuard(execution: Execution): readonly [string, ...string[]] | undefined {
  const { confinement, cwd, sandbox, worktree } = execution;
  if (confinement === undefined || !needsGuard(execution)) return undefined;
  const policy = sandbox ?? confinement.policyIn(worktree?.root ?? cwd);
  const usesVerify = verifyParts(execution).map((part) => `$1 == *${shellWord(part)}*`);
  const unconfined = [
    '$1 =~ $plain',
    ...grantedCommands(execution).map((command) => `$1 == ${shellWord(command)}`),
    ...(sandbox === undefined ? [`! (${usesVerify.join(' || ')})`] : []),
  ];
  const script = [
    `plain=${shellWord(`^${PLAIN_CALL}( && ${PLAIN_CALL})*$`)}`,
    `[[ ${unconfined.join(' || ')} ]] && exec "\${@:2}"`,
    ...pnpmDefaults(execution, policy),
    `exec ${fileSandboxPrefix(policy, confinement.environment).map(shellWord).join(' ')} "\${@:2}"`,
  ];
  return [systemBash(), '-pc', script.join('\n'), 'bash'];
}

/** The lines of bash that set those `pnpmVariables` which have no value yet. */
export function pnpmDefaults(
  { confinement, cwd, environment, worktree }: Execution,
  policy: SandboxPolicy,
): readonly string[] {
  const defaults = pnpmVariables({ ...confinement?.environment, ...environment }, policy.writable, [
    cwd,
    worktree?.root ?? cwd,
  ]);
  return Object.entries(defaults).map(([name, value]) => `[[ $${name} ]] || export ${name}=${shellWord(value)}`);
}
