module lab

go 1.23
