// `env` for a root without libc: with NAME=VALUE... PROGRAM ARGUMENT...

#define _GNU_SOURCE
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

int main(int, char **next) {
  while (strchr(*++next, '=')) putenv(*next);
  execv(*next, next);
  perror(*next);
  return 127;
}
