#include <fcntl.h>
#include <stdlib.h>
#include <sys/syscall.h>
#include <sys/time.h>
#include <time.h>
#include <unistd.h>

/* The time of day, plus the seconds that the file in CLOCK_SHIFT holds. */
int gettimeofday(struct timeval *now, void *zone) {
  static int file = 0;
  char text[20] = "";
  struct timespec real;
  if (!file) file = open(getenv("CLOCK_SHIFT"), O_RDONLY);
  pread(file, text, sizeof text - 1, 0);
  syscall(SYS_clock_gettime, CLOCK_REALTIME, &real);
  now->tv_sec = real.tv_sec + atol(text);
  now->tv_usec = real.tv_nsec / 1000;
  return 0;
}
