// SPDX-License-Identifier: GPL-2.0
/*
 * alloc-sites MODULE.ko FUNCTION...: list the module's calls of these functions, from its
 * relocations. Each line is "SITE FUNCTION", where SITE is the return address in the kernel's
 * notation (function+0x12). Tail calls are omitted, because they return elsewhere.
 */
#include <elf.h>
#include <fcntl.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#define CALL		0xe8	/* x86 opcode of a call with a four-byte displacement */

static const unsigned char *image;
static const Elf64_Shdr *sections;
static const Elf64_Sym *symbols;
static size_t symbol_count;
static const char *names;	/* string table of the symbols */

static void load(const char *path)
{
	int fd = open(path, O_RDONLY | O_CLOEXEC);
	struct stat st;

	if (fd < 0 || fstat(fd, &st)) {
		perror(path);
		exit(1);
	}
	image = mmap(NULL, st.st_size, PROT_READ, MAP_PRIVATE, fd, 0);
	close(fd);
	if (image == MAP_FAILED) {
		perror(path);
		exit(1);
	}
}

/* Find the ELF symbol table. Offsets are not checked, because we built the module ourselves. */
static void find_tables(const char *path)
{
	const Elf64_Ehdr *head = (const void *)image;
	int i;

	if (memcmp(head->e_ident, ELFMAG, SELFMAG) || head->e_ident[EI_CLASS] != ELFCLASS64 ||
	    head->e_type != ET_REL || head->e_machine != EM_X86_64) {
		fprintf(stderr, "alloc-sites: %s is no module for x86-64\n", path);
		exit(1);
	}
	sections = (const void *)(image + head->e_shoff);
	for (i = 0; i < head->e_shnum; i++) {
		if (sections[i].sh_type != SHT_SYMTAB)
			continue;
		symbols = (const void *)(image + sections[i].sh_offset);
		symbol_count = sections[i].sh_size / sizeof(*symbols);
		names = (const void *)(image + sections[sections[i].sh_link].sh_offset);
	}
}

static bool wanted(const char *name, char **list)
{
	for (; *list; list++)
		if (!strcmp(*list, name))
			return true;
	return false;
}

/* Return the function that contains @offset of a section, or NULL. */
static const Elf64_Sym *function_at(unsigned int section, Elf64_Addr offset)
{
	size_t i;

	for (i = 0; i < symbol_count; i++)
		if (ELF64_ST_TYPE(symbols[i].st_info) == STT_FUNC &&
		    symbols[i].st_shndx == section &&
		    offset - symbols[i].st_value < symbols[i].st_size)
			return &symbols[i];
	return NULL;
}

static void show_calls(const Elf64_Shdr *relocations, char **list)
{
	const Elf64_Rela *rela = (const void *)(image + relocations->sh_offset);
	size_t count = relocations->sh_size / sizeof(*rela), i;
	unsigned int section = relocations->sh_info;
	const unsigned char *code = image + sections[section].sh_offset;
	const Elf64_Sym *at;
	const char *name;

	if (!(sections[section].sh_flags & SHF_EXECINSTR))
		return;
	for (i = 0; i < count; i++) {
		name = names + symbols[ELF64_R_SYM(rela[i].r_info)].st_name;
		if (!wanted(name, list) || !rela[i].r_offset ||
		    code[rela[i].r_offset - 1] != CALL)
			continue;
		at = function_at(section, rela[i].r_offset);
		if (at)
			printf("%s+0x%llx %s\n", names + at->st_name,
			       (unsigned long long)(rela[i].r_offset + 4 - at->st_value), name);
	}
}

int main(int argc, char **argv)
{
	int i, count;

	if (argc < 3) {
		fprintf(stderr, "usage: alloc-sites MODULE.ko FUNCTION...\n");
		return 2;
	}
	load(argv[1]);
	find_tables(argv[1]);
	count = ((const Elf64_Ehdr *)image)->e_shnum;
	for (i = 0; i < count; i++)
		if (sections[i].sh_type == SHT_RELA)
			show_calls(&sections[i], argv + 2);
	return 0;
}
