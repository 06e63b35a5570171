/** The programs that packaging runs, so that what is missing is said at the start, all at once. */
import { spawnSync } from 'node:child_process';

/** By what is made: each program and the Debian package that has it. */
const TOOLS = {
  binary: { strip: 'binutils' },
  arm64: {
    'aarch64-linux-gnu-strip': 'binutils-aarch64-linux-gnu',
    'qemu-aarch64-static': 'qemu-user-static libatomic1-arm64-cross libc6-arm64-cross libstdc++6-arm64-cross',
  },
  deb: { 'dpkg-deb': 'dpkg' },
  rpm: { rpmbuild: 'rpm', checkmodule: 'checkpolicy', semodule_package: 'semodule-utils' },
  repository: { 'apt-ftparchive': 'apt-utils', createrepo_c: 'createrepo-c' },
  signature: { gpg: 'gpg', rpmsign: 'rpm' },
};

export function hasProgram(name: string): boolean {
  return spawnSync('sh', ['-c', `command -v ${name}`]).status === 0;
}

/** Fails with the packages to install when a program is missing that making this needs. */
export function needTools(wanted: Readonly<Partial<Record<keyof typeof TOOLS, boolean>>>): void {
  const needed = Object.entries(TOOLS).flatMap(([what, tools]) =>
    wanted[what as keyof typeof TOOLS] === true ? Object.entries(tools) : [],
  );
  const missing = needed.filter(([program]) => !hasProgram(program));
  if (missing.length === 0) return;
  const listed = (at: 0 | 1, separator: string): string => missing.map((tool) => tool[at]).join(separator);
  throw new Error(`Cannot find ${listed(0, ', ')}: run "apt-get install ${listed(1, ' ')}"`);
}
