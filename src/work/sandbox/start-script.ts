/** The script that runs first inside the sandbox. It restores the command's environment and executes the command. */
import { isAssignable, shellWord } from '#base/values/shell-word.ts';
import { CARRIER, SANDBOX_VARIABLE } from './launch.ts';
import { isLoopback } from './registries.ts';

interface Start {
  readonly command: readonly string[];
  readonly cwd: string | undefined;
  readonly environment: Readonly<Record<string, string>>;
  readonly hosts: readonly string[];
}

interface StartScript {
  readonly script: string;
  /**
   * The values that the script reads, under neutral names. Under its own name a variable such as `NODE_OPTIONS` or `PATH`
   * would affect the programs that set up the sandbox, and in the script it would be visible in the process list.
   */
  readonly carried: Readonly<Record<string, string>>;
}

/** The variables that the sandbox points at its proxy. */
const PROXY_VARIABLE = /^(https?|all|no|ftp|grpc)_proxy$/i;

/** The variables that the sandbox sets too. The command's value is appended, so that both apply. */
const JOINED = ['GIT_CONFIG_PARAMETERS', 'JAVA_TOOL_OPTIONS'];

/** Where the sandbox runtime listens inside the network namespace on Linux. */
export const PROXY_PORT = 3128;
const SOCKS_PORT = 1080;

export function startScript({ command, cwd, environment, hosts }: Start): StartScript {
  const carried: Record<string, string> = {};
  const carry = (value: string): string => {
    const name = `${CARRIER}${Object.keys(carried).length}`;
    carried[name] = value;
    return `"$${name}"`;
  };
  const variables = Object.entries(environment).filter(([name]) => !PROXY_VARIABLE.test(name));
  const exports = variables
    .filter(([name]) => isAssignable(name))
    .map(([name, value]) => `export ${name}=${JOINED.includes(name) ? `"\${${name}:+$${name} }"` : ''}${carry(value)}`);
  const others = variables.filter(([name]) => !isAssignable(name)).map(([name, value]) => `${name}=${value}`);
  const words = [...(others.length === 0 ? [] : ['/usr/bin/env', '--', ...others]), ...command];
  const script = [
    ...(process.platform === 'linux' ? networkLines(hosts) : []),
    `cd -- ${cwd === undefined ? `"$${CARRIER}CWD"` : carry(cwd)} || exit`,
    'unset HOME OLDPWD',
    // The runtime also exempts private networks, where a registry could then not be reached.
    'export NO_PROXY=localhost,127.0.0.1,::1 no_proxy=localhost,127.0.0.1,::1',
    // These take precedence over a proxy in the user's .npmrc, which is unreachable from here.
    'export npm_config_proxy="$HTTP_PROXY" npm_config_https_proxy="$HTTPS_PROXY"',
    ...exports,
    `export ${SANDBOX_VARIABLE}="$${CARRIER}ID"`,
    // Java ignores TMPDIR.
    'export JAVA_TOOL_OPTIONS="\\"-Djava.io.tmpdir=$TMPDIR\\" $JAVA_TOOL_OPTIONS"',
    `set -- ${words.map(carry).join(' ')}`,
    `unset "\${!${CARRIER}@}"`,
    'exec -- "$@"',
  ].join('\n');
  return { script, carried };
}

/**
 * The lines of the script that set up the network on Linux. The sandbox has its own loopback interface. An allowed port
 * of the host's is forwarded to it, so that programs reach both that port and their own servers without a proxy. The
 * command starts when all listeners are ready.
 */
function networkLines(hosts: readonly string[]): readonly string[] {
  const forwarded = new Map<number, string>();
  for (const host of hosts) {
    const [, name = '', port] = /^(.*):(\d+)$/.exec(host) ?? [];
    const isFree = Number(port) >= 1024 && ![PROXY_PORT, SOCKS_PORT].includes(Number(port));
    if (isLoopback(name) && !name.startsWith('[') && isFree) forwarded.set(Number(port), name);
  }
  const forwarders = [...forwarded].map(([port, name]) => {
    const listen = `TCP4-LISTEN:${port},bind=${name === 'localhost' ? '127.0.0.1' : name},fork,reuseaddr`;
    const connect = `PROXY:127.0.0.1:${name}:${port},proxyport=${PROXY_PORT},proxyauth=srt:`;
    return `(socat ${shellWord(listen)} ${shellWord(connect)}"\${raft_token%@*}" </dev/null >/dev/null 2>&1 &)`;
  });
  const listening = [PROXY_PORT, ...forwarded.keys()].map(
    (port) => `$raft_sockets == *":${port.toString(16).toUpperCase().padStart(4, '0')} "*`,
  );
  return [
    `raft_token=\${HTTP_PROXY#http://*:}`,
    ...forwarders,
    'for ((raft_try = 0; raft_try < 500; raft_try++)); do',
    '  raft_sockets=$(cat /proc/net/tcp /proc/net/tcp6 2>/dev/null)',
    `  [[ ${listening.join(' && ')} ]] && break`,
    '  sleep 0.01',
    'done',
  ];
}
