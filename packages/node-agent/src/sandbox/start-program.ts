import { elfFile, elfMachine } from './elf-file.ts';
import { bytesOf } from './machine-code.ts';
import type { Architecture } from './sandbox-program.ts';

/**
 * A launcher that sets environment variables with binary values, which no container engine can pass on. Usage: `START
 * FILE NAME ARGUMENT...`. FILE holds NUL-terminated strings: the variables (`NAME=value`), which replace those of the
 * same name; an empty string; the candidate paths of the program; an empty string. The launcher execs the first path
 * that exists, or exits with 127 like a shell.
 */
export function startProgram(architecture: Architecture): Uint8Array {
  return elfFile(elfMachine[architecture], bytesOf(architecture === 'arm64' ? arm64Code : amd64Code));
}

/** The columns are bytes, offset and instruction. */
const amd64Code = `
  4889e7          00  mov %rsp,%rdi                 the stack: count, arguments, 0, variables, 0
  55              03  push %rbp
  b801010000      04  mov $0x101,%eax
  ba00000800      09  mov $0x80000,%edx
  53              0e  push %rbx
  4889fb          0f  mov %rdi,%rbx
  488b2f          12  mov (%rdi),%rbp
  488b7710        15  mov 0x10(%rdi),%rsi
  48c7c79cffffff  19  mov $0xffffffffffffff9c,%rdi
  0f05            20  syscall                       openat(first argument), closed by execve
  41ba02000000    22  mov $0x2,%r10d
  4989c0          28  mov %rax,%r8
  4531c9          2b  xor %r9d,%r9d
  31ff            2e  xor %edi,%edi
  b809000000      30  mov $0x9,%eax
  be00004000      35  mov $0x400000,%esi
  ba01000000      3a  mov $0x1,%edx
  0f05            3f  syscall                       mmap(private, to be read)
  4885c0          41  test %rax,%rax
  7e07            44  jle 4d                        there is no such file
  488d54eb10      46  lea 0x10(%rbx,%rbp,8),%rdx    variables
  eb18            4b  jmp 65
  41b8e7000000    4d  mov $0xe7,%r8d                end: exit_group(127)
  bf7f000000      53  mov $0x7f,%edi
  31d2            58  xor %edx,%edx
  eb5c            5a  jmp b8
  8a08            5c  mov (%rax),%cl                next: behind the end of this text
  48ffc0          5e  inc %rax
  84c9            61  test %cl,%cl
  75f7            63  jne 5c
  803800          65  cmpb $0x0,(%rax)              given: is there one more?
  742b            68  je 95
  4889d1          6a  mov %rdx,%rcx                 for each variable
  488b39          6d  mov (%rcx),%rdi
  4885ff          70  test %rdi,%rdi
  74e7            73  je 5c
  31f6            75  xor %esi,%esi
  448a0437        77  mov (%rdi,%rsi,1),%r8b        the same up to "="?
  443a0430        7b  cmp (%rax,%rsi,1),%r8b
  750e            7f  jne 8f
  4180f83d        81  cmp $0x3d,%r8b
  7405            85  je 8c
  48ffc6          87  inc %rsi
  ebeb            8a  jmp 77
  488901          8c  mov %rax,(%rcx)               then the given one takes its place
  4883c108        8f  add $0x8,%rcx
  ebd8            93  jmp 6d
  488d7801        95  lea 0x1(%rax),%rdi            programs follow
  41b83b000000    99  mov $0x3b,%r8d
  488d7318        9f  lea 0x18(%rbx),%rsi           second argument and what follows
  803f00          a3  cmpb $0x0,(%rdi)
  74a5            a6  je 4d
  4c89c0          a8  mov %r8,%rax
  0f05            ab  syscall                       execve; comes back only when there is no such program
  8a07            ad  mov (%rdi),%al
  48ffc7          af  inc %rdi
  84c0            b2  test %al,%al
  75f7            b4  jne ad
  ebeb            b6  jmp a3
  4c89c0          b8  mov %r8,%rax
  4889d6          bb  mov %rdx,%rsi
  0f05            be  syscall
  ebf6            c0  jmp b8
`;

const arm64Code = `
  e0030091  00  mov x0, sp                    the stack: count, arguments, 0, variables, 0
  e60300aa  04  mov x6, x0
  080780d2  08  mov x8, #0x38
  600c8092  0c  mov x0, #0xffffffffffffff9c
  0201a0d2  10  mov x2, #0x80000
  c70040f9  14  ldr x7, [x6]
  c10840f9  18  ldr x1, [x6, #16]
  010000d4  1c  svc #0x0                      openat(first argument), closed by execve
  c81b80d2  20  mov x8, #0xde
  e40300aa  24  mov x4, x0
  0108a0d2  28  mov x1, #0x400000
  000080d2  2c  mov x0, #0x0
  220080d2  30  mov x2, #0x1
  430080d2  34  mov x3, #0x2
  050080d2  38  mov x5, #0x0
  010000d4  3c  svc #0x0                      mmap(private, to be read)
  e30300aa  40  mov x3, x0
  1f0000f1  44  cmp x0, #0x0
  2d010054  48  b.le 6c                       there is no such file
  e2080091  4c  add x2, x7, #0x2
  c20c028b  50  add x2, x6, x2, lsl #3
  60004039  54  ldrb w0, [x3]                 given: is there one more?
  60030035  58  cbnz w0, c4
  63040091  5c  add x3, x3, #0x1              programs follow
  c1600091  60  add x1, x6, #0x18             second argument and what follows
  60004039  64  ldrb w0, [x3]
  20030035  68  cbnz w0, cc
  c80b80d2  6c  mov x8, #0x5e                 end: exit_group(127)
  e00f80d2  70  mov x0, #0x7f
  010080d2  74  mov x1, #0x0
  020080d2  78  mov x2, #0x0
  010000d4  7c  svc #0x0
  fbffff17  80  b 6c
  21040091  84  add x1, x1, #0x1              the same up to "="?
  85686138  88  ldrb w5, [x4, x1]
  67686138  8c  ldrb w7, [x3, x1]
  bf00076b  90  cmp w5, w7
  81000054  94  b.ne a4
  bff40071  98  cmp w5, #0x3d
  41ffff54  9c  b.ne 84
  030000f9  a0  str x3, [x0]                  then the given one takes its place
  00200091  a4  add x0, x0, #0x8              for each variable
  040040f9  a8  ldr x4, [x0]
  840000b5  ac  cbnz x4, bc
  60144038  b0  ldrb w0, [x3], #1             next: behind the end of this text
  e0ffff35  b4  cbnz w0, b0
  e7ffff17  b8  b 54
  010080d2  bc  mov x1, #0x0
  f2ffff17  c0  b 88
  e00302aa  c4  mov x0, x2
  f8ffff17  c8  b a8
  a81b80d2  cc  mov x8, #0xdd
  e00303aa  d0  mov x0, x3
  010000d4  d4  svc #0x0                      execve; comes back only when there is no such program
  60144038  d8  ldrb w0, [x3], #1
  e0ffff35  dc  cbnz w0, d8
  e1ffff17  e0  b 64
`;
