import { elfFile, elfMachine } from './elf-file.ts';
import { bytesOf } from './machine-code.ts';
import type { Architecture } from './sandbox-program.ts';

/** How long the program waits for the host name, at least. It then prints `timeoutText` and exits. */
export const waitLimitMs = 60_000;
export const timeoutText = 'berth-wait: the agent did not set the host name in time, so the command was not started';
/** The exit codes for the timeout, and for a command that is missing or not executable. */
export const waitExitCode = { timeout: 125, lookup: 127 } as const;

/** The errors of `stat` and `execve`, in the words of runc. */
const errorTexts: Readonly<Record<number, string>> = {
  1: 'operation not permitted',
  2: 'no such file or directory',
  5: 'input/output error',
  7: 'argument list too long',
  8: 'exec format error',
  12: 'cannot allocate memory',
  13: 'permission denied',
  20: 'not a directory',
  26: 'text file busy',
  36: 'file name too long',
  40: 'too many levels of symbolic links',
};
const errorNumberMax = 133;

/**
 * A launcher that waits for the host name. Usage: `WAIT HOSTNAME PREFIX CANDIDATE... "" NAME ARGUMENT...`.
 *
 *     poll uname() every millisecond until the host name is HOSTNAME
 *     find the first CANDIDATE that is an executable file, as runc does
 *       if there is none: print PREFIX and the last error, exit(127)
 *     execve(CANDIDATE, [NAME, ARGUMENT...], the unchanged environment)
 *       if that fails: print runc's message, exit(1)
 *
 * It opens no file and changes no signal, so the command inherits exactly what the engine has set up.
 */
export function waitProgram(architecture: Architecture, limitMs: number = waitLimitMs): Uint8Array {
  const numbers = Buffer.alloc(20);
  numbers.writeUInt32LE(1_000_000, 8); // pause: a timespec of one millisecond
  numbers.writeUInt32LE(limitMs, 16); // polls
  const errors = Array.from({ length: errorNumberMax }, (_, at) => `: ${errorTexts[at + 1] ?? `errno ${at + 1}`}\n`);
  // The labels `exec` and `texts`.
  const texts = Buffer.from(['exec ', `${timeoutText}\n`, ...errors, ''].join('\0'));
  const code = bytesOf(architecture === 'arm64' ? arm64Code : amd64Code);
  return elfFile(elfMachine[architecture], Buffer.concat([code, numbers, texts]));
}

/** The data follows the last instruction, and is addressed relative to the instructions. */
const amd64Code = `
  4889e3          mov rbx, rsp                    the stack: count, arguments, 0, variables, 0
  4881ec00020000  sub rsp, 512
  8b2d3a010000    mov ebp, [rip+polls]
  4889e7          wait: mov rdi, rsp
  b83f000000      mov eax, 63                     uname
  0f05            syscall
  488b7310        mov rsi, [rbx+16]               HOSTNAME
  31c9            xor ecx, ecx
  8a040e          compare: mov al, [rsi+rcx]
  3a440c41        cmp al, [rsp+rcx+65]            nodename
  0f85cc000000    jne sleep
  ffc1            inc ecx
  84c0            test al, al
  75ed            jnz compare
  4c8d6320        lea r12, [rbx+32]               the first candidate
  4d89e5          mov r13, r12
  498b4500        skip: mov rax, [r13]
  4983c508        add r13, 8                      finally the command
  803800          cmp byte ptr [rax], 0
  75f3            jne skip
  bdfeffffff      mov ebp, -2                     ENOENT, if there is no candidate
  498b3424        next: mov rsi, [r12]
  4983c408        add r12, 8
  803e00          cmp byte ptr [rsi], 0
  7472            je missing
  bf9cffffff      mov edi, -100                   AT_FDCWD
  4889e2          mov rdx, rsp
  4531d2          xor r10d, r10d
  b806010000      mov eax, 262                    newfstatat
  0f05            syscall
  89c5            mov ebp, eax
  85c0            test eax, eax
  75db            jnz next
  bdf3ffffff      mov ebp, -13                    EACCES
  8b442418        mov eax, [rsp+24]               st_mode
  2500f00000      and eax, 0xf000
  3d00400000      cmp eax, 0x4000                 S_IFDIR
  74c6            je next
  ba01000000      mov edx, 1                      X_OK
  b80d010000      mov eax, 269                    faccessat
  0f05            syscall
  85c0            test eax, eax
  75b6            jnz next
  4889f7          mov rdi, rsi
  4c89ee          mov rsi, r13
  488b13          mov rdx, [rbx]
  488d54d310      lea rdx, [rbx+rdx*8+16]         the variables
  b83b000000      mov eax, 59                     execve
  0f05            syscall
  89c5            mov ebp, eax
  488d359a000000  lea rsi, [rip+exec]
  e867000000      call print
  498b7424f8      mov rsi, [r12-8]
  e85d000000      call print
  41bd01000000    mov r13d, 1
  eb0f            jmp reason
  488b7318        missing: mov rsi, [rbx+24]      PREFIX
  e84c000000      call print
  41bd7f000000    mov r13d, 127
  488d3573000000  reason: lea rsi, [rip+texts]
  ac              scan: lodsb                     skip as many texts as the error number
  84c0            test al, al
  75fb            jnz scan
  ffc5            inc ebp
  75f7            jnz scan
  e831000000      exit: call print
  4489ef          mov edi, r13d
  b8e7000000      mov eax, 231                    exit_group
  0f05            syscall
  488d3d3a000000  sleep: lea rdi, [rip+pause]
  31f6            xor esi, esi
  b823000000      mov eax, 35                     nanosleep
  0f05            syscall
  ffcd            dec ebp
  0f85fffeffff    jnz wait
  488d353c000000  lea rsi, [rip+texts]
  41bd7d000000    mov r13d, 125
  ebca            jmp exit
  4883caff        print: or rdx, -1
  48ffc2          length: inc rdx
  803c1600        cmp byte ptr [rsi+rdx], 0
  75f7            jne length
  bf02000000      mov edi, 2
  b801000000      mov eax, 1                      write
  0f05            syscall
  c3              ret
`;

const arm64Code = `
  f3030091  mov x19, sp                     the stack: count, arguments, 0, variables, 0
  ff0308d1  sub sp, sp, 512
  b40a0018  ldr w20, polls
  e0030091  wait: mov x0, sp
  081480d2  mov x8, 160                     uname
  010000d4  svc 0
  610a40f9  ldr x1, [x19, 16]               HOSTNAME
  e2070191  add x2, sp, 65                  nodename
  23144038  compare: ldrb w3, [x1], 1
  44144038  ldrb w4, [x2], 1
  7f00046b  cmp w3, w4
  e1060054  b.ne sleep
  83ffff35  cbnz w3, compare
  75820091  add x21, x19, 32                the first candidate
  f60315aa  mov x22, x21
  c08640f8  skip: ldr x0, [x22], 8          finally the command
  00004039  ldrb w0, [x0]
  c0ffff35  cbnz w0, skip
  34008012  mov w20, -2                     ENOENT, if there is no candidate
  b78640f8  next: ldr x23, [x21], 8
  e0024039  ldrb w0, [x23]
  20040034  cbz w0, missing
  600c8092  mov x0, -100                    AT_FDCWD
  e10317aa  mov x1, x23
  e2030091  mov x2, sp
  030080d2  mov x3, 0
  e80980d2  mov x8, 79                      newfstatat
  010000d4  svc 0
  f403002a  mov w20, w0
  c0feff35  cbnz w0, next
  94018012  mov w20, -13                    EACCES
  e01340b9  ldr w0, [sp, 16]                st_mode
  000c1412  and w0, w0, 0xf000
  1f104071  cmp w0, 0x4000                  S_IFDIR
  20feff54  b.eq next
  600c8092  mov x0, -100
  220080d2  mov x2, 1                       X_OK
  080680d2  mov x8, 48                      faccessat
  010000d4  svc 0
  80fdff35  cbnz w0, next
  e00317aa  mov x0, x23
  e10316aa  mov x1, x22
  620240f9  ldr x2, [x19]
  620e028b  add x2, x19, x2, lsl 3
  42400091  add x2, x2, 16                  the variables
  a81b80d2  mov x8, 221                     execve
  010000d4  svc 0
  f403002a  mov w20, w0
  01050010  adr x1, exec
  1a000094  bl print
  e10317aa  mov x1, x23
  18000094  bl print
  360080d2  mov x22, 1
  04000014  b reason
  610e40f9  missing: ldr x1, [x19, 24]      PREFIX
  14000094  bl print
  f60f80d2  mov x22, 127
  01040050  reason: adr x1, texts
  20144038  scan: ldrb w0, [x1], 1          skip as many texts as the error number
  e0ffff35  cbnz w0, scan
  94060011  add w20, w20, 1
  b4ffff35  cbnz w20, scan
  0d000094  exit: bl print
  e00316aa  mov x0, x22
  c80b80d2  mov x8, 94                      exit_group
  010000d4  svc 0
  20020010  sleep: adr x0, pause
  010080d2  mov x1, 0
  a80c80d2  mov x8, 101                     nanosleep
  010000d4  svc 0
  94060051  sub w20, w20, 1
  94f7ff35  cbnz w20, wait
  21020050  adr x1, texts
  b60f80d2  mov x22, 125
  f4ffff17  b exit
  02008092  print: mov x2, -1
  42040091  length: add x2, x2, 1
  20686238  ldrb w0, [x1, x2]
  c0ffff35  cbnz w0, length
  400080d2  mov x0, 2
  080880d2  mov x8, 64                      write
  010000d4  svc 0
  c0035fd6  ret
`;
